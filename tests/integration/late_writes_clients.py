"""Steady light traffic for late_writes_test.cpp, without publisher confirms.

    late_writes_clients.py run|inspect AMQP_PORT MQTT_PORT [STREAM_PORT]

`run` writes the number of each round to every kind of state, and prints it with the time in
microseconds once the broker has processed the round. `inspect` prints as JSON up to which round
each kind is complete.
"""
import itertools
import json
import queue
import socket
import struct
import sys
import time

import amqp
import paho.mqtt.client as mqtt

TIMEOUT = 120
SESSIONS = ("session_qos1", "session_qos0", "session_from_amqp")
ROUTERS = {"hash_ring": "x-consistent-hash", "jms_routes": "x-jms-topic"}


class Amqp:
    def __init__(self, port):
        self.connection = amqp.Connection(f"127.0.0.1:{port}", connect_timeout=TIMEOUT)
        self.connection.connect()
        self.channel = self.connection.channel()

    def declare(self, name, kind="classic"):
        return self.channel.queue_declare(name, durable=True, auto_delete=False,
                                          arguments={"x-queue-type": kind}).message_count

    def publish(self, key, body, exchange=""):
        self.channel.basic_publish(amqp.Message(str(body), delivery_mode=2), exchange, key)

    def consume(self, name, **arguments):
        """Acknowledges a message when the next is requested; its delivery proves that this was processed."""
        channel, received = self.connection.channel(), []
        channel.basic_qos(0, 1, False)
        channel.basic_consume(name, callback=received.append, arguments=arguments)
        while True:
            while not received:
                self.connection.drain_events(timeout=TIMEOUT)
            message = received.pop()
            yield int(message.body)
            channel.basic_ack(message.delivery_tag)

    def drain(self, name, **arguments):
        self.publish(name, 0)
        return list(itertools.takewhile(bool, self.consume(name, **arguments)))


class Mqtt:
    def __init__(self, port, session=""):
        self.messages, self.replies = queue.Queue(), queue.Queue()
        self.client = mqtt.Client(client_id=session, clean_session=not session)
        self.client.username_pw_set("guest", "guest")
        self.client.on_connect = self.client.on_subscribe = lambda *_: self.replies.put(None)
        self.client.on_message = lambda _client, _data, message: self.messages.put(int(message.payload))
        self.client.connect("127.0.0.1", port)
        self.client.loop_start()
        self.replies.get(timeout=TIMEOUT)

    def subscribe(self, topic):
        self.client.subscribe(topic, 1)
        self.replies.get(timeout=TIMEOUT)

    def publish(self, topic, number, qos=1, retain=False):
        self.client.publish(topic, str(number), qos, retain).wait_for_publish()

    def receive(self):
        return self.messages.get(timeout=TIMEOUT)


def string(text):
    return struct.pack(">H", len(text)) + text.encode()


class Stream:
    """Offsets and sequences by the stream protocol. The npm client needs a newer broker than 3.10."""
    CONSUMER = string("reader") + string("offsets")
    PRODUCER = string("billing") + string("sequences")
    DECLARE_PUBLISHER, PUBLISH, QUERY_SEQUENCE, STORE_OFFSET, QUERY_OFFSET = 1, 2, 5, 10, 11
    PEER_PROPERTIES, SASL_HANDSHAKE, SASL_AUTHENTICATE, TUNE, OPEN = range(17, 22)

    def __init__(self, port):
        self.socket = socket.create_connection(("127.0.0.1", port), TIMEOUT)
        self.input = self.socket.makefile("rb")
        self.call(self.PEER_PROPERTIES, bytes(4))
        self.call(self.SASL_HANDSHAKE, b"")
        self.call(self.SASL_AUTHENTICATE, string("PLAIN") + struct.pack(">I", 12) + b"\0guest\0guest")
        self.send(self.TUNE, self.receive(self.TUNE)[:4] + bytes(4))
        self.call(self.OPEN, string("/"))

    def send(self, key, content):
        self.socket.sendall(struct.pack(">IHH", len(content) + 4, key, 1) + content)

    def receive(self, wanted):
        while True:
            size, key, _ = struct.unpack(">IHH", self.input.read(8))
            content = self.input.read(size - 4)
            if key & 0x7FFF == wanted:
                return content

    def call(self, key, content):
        """Returns what follows the correlation ID and the response code, as a number."""
        self.send(key, bytes(4) + content)
        return int.from_bytes(self.receive(key)[6:], "big")

    def write(self, number):
        self.send(self.STORE_OFFSET, self.CONSUMER + struct.pack(">Q", number))
        body = b"\0\x53\x75\xa0\x01x"  # an AMQP 1.0 data section
        self.send(self.PUBLISH, struct.pack(">BIQI", 0, 1, number, len(body)) + body)

    def read(self):
        return {"stream_offset": self.call(self.QUERY_OFFSET, self.CONSUMER),
                "stream_sequence": self.call(self.QUERY_SEQUENCE, self.PRODUCER)}


def stream_writer(client, port):
    for name in ("stream", "offsets", "sequences"):
        client.declare(name, "stream")
    stream, reader = Stream(port), client.consume("stream", **{"x-stream-offset": "first"})
    stream.call(Stream.DECLARE_PUBLISHER, b"\0" + Stream.PRODUCER)

    def write(number):
        stream.write(number)
        while min(stream.read().values()) < number:
            time.sleep(0.005)
        client.publish("stream", number)
        next(reader)
    return write


def run(amqp_port, mqtt_port, stream_port=None):
    client, publisher = Amqp(amqp_port), Mqtt(mqtt_port)
    for name in SESSIONS:
        session = Mqtt(mqtt_port, name)
        session.subscribe(name)
        session.client.disconnect()
    client.declare("quorum", "quorum")
    client.declare("consumed", "quorum")
    client.declare("bound")
    client.channel.exchange_declare("history", "x-recent-history", durable=True, auto_delete=False)
    for name, kind in ROUTERS.items():
        client.declare(name)
        client.channel.exchange_declare(name, kind, durable=True, auto_delete=False)
        client.channel.queue_bind(name, name, "1", arguments={"rjms_erlang_selector": "true."})
    consumer = client.consume("consumed")
    write_streams = stream_port and stream_writer(client, stream_port)
    for number in itertools.count(1):
        publisher.publish("retained", number, retain=True)
        publisher.publish("session_qos0", number, qos=0)
        publisher.publish("session_qos1", number)
        client.publish("session_from_amqp", number, "amq.topic")
        client.publish("", number, "history")
        client.channel.queue_bind("bound", "amq.direct", str(number))
        client.publish("quorum", number)
        while client.declare("quorum", "quorum") < number:
            time.sleep(0.005)
        client.publish("consumed", number)
        next(consumer)
        if write_streams:
            write_streams(number)
        print(number, time.time_ns() // 1000, flush=True)
        time.sleep(0.05)


def last_of_sequence(numbers):
    assert numbers == list(range(1, len(numbers) + 1)), numbers
    return len(numbers)


def inspect(amqp_port, mqtt_port, stream_port=None):
    client, publisher = Amqp(amqp_port), Mqtt(mqtt_port)
    found = {"quorum": last_of_sequence(client.drain("quorum"))}
    found["quorum_acknowledgements"] = min(client.drain("consumed"), default=found["quorum"])
    for number in range(1, found["quorum"] + 1):
        client.publish(str(number), number, "amq.direct")
    found["bindings"] = last_of_sequence(client.drain("bound"))
    for name in ROUTERS:
        client.publish("1", found["quorum"], name)
        found[name] = max(client.drain(name), default=0)
    client.declare("replayed")
    client.channel.queue_bind("replayed", "history")
    found["history"] = max(client.drain("replayed"), default=0)
    for name in SESSIONS:
        # The end marker arrives only if the session still has its subscription.
        publisher.publish(name, 0)
        found[name] = last_of_sequence(list(iter(Mqtt(mqtt_port, name).receive, 0)))
    publisher.subscribe("retained")
    found["retained"] = publisher.receive()
    if stream_port:
        found["stream"] = last_of_sequence(client.drain("stream", **{"x-stream-offset": "first"}))
        found.update(Stream(stream_port).read())
    print(json.dumps(found))


if __name__ == "__main__":
    {"run": run, "inspect": inspect}[sys.argv[1]](*map(int, sys.argv[2:]))
