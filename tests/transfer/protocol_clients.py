"""Clients of AMQP 1.0, MQTT and STOMP for the tests in this folder and in ../replay.

    protocol_clients.py FUNCTION PORT [ARGUMENT...]

A function that receives prints all that its client sees of each message, one line for each.
"""
import queue
import sys
import uuid

import paho.mqtt.client as mqtt
import proton
import stomp
from paho.mqtt.packettypes import PacketTypes
from paho.mqtt.properties import Properties
from paho.mqtt.subscribeoptions import SubscribeOptions
from proton.utils import BlockingConnection

PATIENCE = 60


def amqp_connect(port, **options):
    return BlockingConnection(f"amqp://guest:guest@127.0.0.1:{port}", timeout=PATIENCE,
                              allowed_mechs="PLAIN", **options)


def amqp_send(port, *names):
    connection = amqp_connect(port)
    for name in names:
        sender = connection.create_sender("/queues/" + name)
        for body in (b"\0\xff", "text", {"total": proton.int32(7), "lines": [1.5, None]}):
            sender.send(proton.Message(
                body=body, inferred=isinstance(body, bytes), durable=True, subject="order.new",
                id=uuid.UUID(int=7), correlation_id=proton.ulong(77), group_id="g",
                group_sequence=5, reply_to_group_id="r", creation_time=1795332761.123,
                expiry_time=4000000000.0, annotations={proton.symbol("x-trace"): proton.ushort(3)},
                properties={"at": proton.timestamp(1795332761123), "raw": b"\0\xff"}))
    connection.close()


def amqp_publish(port, name, *bodies):
    connection = amqp_connect(port)
    old = connection.conn.remote_properties["version"].startswith("3.")
    sender = connection.create_sender(("/amq/queue/" if old else "/queues/") + name)
    for body in bodies:
        sender.send(proton.Message(body=body.encode(), inferred=True, durable=True))
    connection.close()


def amqp_receive(port, *names):
    connection = amqp_connect(port)
    for name in names:
        receiver = connection.create_receiver("/queues/" + name, credit=10)
        for _ in range(3):
            message = receiver.receive()
            print(message.subject, message.encode().hex())
            receiver.accept()
    connection.close()


def amqp_modify(port, vhost, name):
    """Prints the annotations of the first message, and returns it with more."""
    connection = amqp_connect(port, virtual_host="vhost:" + vhost)
    receiver = connection.create_receiver("/queues/" + name, credit=0)
    print(receiver.receive().annotations)
    delivery = receiver.fetcher.unsettled.popleft()
    delivery.local.annotations = {proton.symbol("x-reason"): "busy",
                                  proton.symbol("x-opt-tried"): ["first", "second"]}
    delivery.update(delivery.MODIFIED)
    delivery.settle()
    # The redelivery shows that the queue has applied the outcome.
    receiver.receive()
    connection.close()


class MqttClient:
    """With a client ID it has a persistent session."""

    def __init__(self, port, version="5", client_id=""):
        self.modern = version == "5"
        self.messages = queue.Queue()
        self.replies = queue.Queue()
        self.client = mqtt.Client(client_id=client_id, protocol=mqtt.MQTTv5 if self.modern else mqtt.MQTTv311)
        self.client.username_pw_set("guest", "guest")
        self.client.on_connect = lambda _client, _data, flags, *_: self.replies.put(flags)
        self.client.on_subscribe = lambda *_: self.replies.put(None)
        self.client.on_message = lambda _client, _data, message: self.messages.put(message)
        options = {}
        if client_id:
            options = {"clean_start": False, "properties": Properties(PacketTypes.CONNECT)}
            options["properties"].SessionExpiryInterval = 3600
        self.client.connect("127.0.0.1", int(port), **options)
        self.client.loop_start()
        self.session_present = self.replies.get(timeout=PATIENCE)["session present"]

    def subscribe(self, *arguments, **options):
        self.client.subscribe(*arguments, **options)
        self.replies.get(timeout=PATIENCE)

    def publish(self, topic, payload, retain=False):
        properties = None
        if self.modern:
            properties = Properties(PacketTypes.PUBLISH)
            properties.PayloadFormatIndicator = 1
            properties.ContentType = "text/plain"
            properties.ResponseTopic = "replies/1"
            properties.CorrelationData = b"\0\xff"
            properties.UserProperty = [("z", "1"), ("a", "2"), ("z", "3")]
        self.client.publish(topic, payload, 1, retain, properties).wait_for_publish()

    def print_next(self):
        message = self.messages.get(timeout=PATIENCE)
        properties = sorted(message.properties.json().items()) if self.modern else []
        print(message.topic, message.payload.decode(), message.qos, int(message.retain), properties)

    def close(self):
        self.client.disconnect()
        self.client.loop_stop()


def mqtt_send(port):
    subscriber = MqttClient(port, client_id="meter")
    properties = Properties(PacketTypes.SUBSCRIBE)
    properties.SubscriptionIdentifier = 42
    subscriber.subscribe("readings/#", options=SubscribeOptions(qos=1, noLocal=True),
                         properties=properties)
    subscriber.close()
    publisher = MqttClient(port)
    for number in range(2):
        publisher.publish(f"readings/{number}", "queued")
    publisher.close()


def mqtt_publish(port, routing_key, *bodies):
    publisher = MqttClient(port)
    for body in bodies:
        publisher.publish(routing_key.replace(".", "/"), body)
    publisher.close()


def mqtt_receive(port):
    """The last message proves that the session has its subscription."""
    subscriber = MqttClient(port, client_id="meter")
    print("session present:", subscriber.session_present)
    publisher = MqttClient(port)
    publisher.publish("readings/2", "live")
    for _ in range(3):
        subscriber.print_next()
    publisher.close()
    subscriber.close()


def mqtt_retain(port, version, payload, *topics):
    client = MqttClient(port, version)
    for topic in topics:
        client.publish(topic, payload, retain=True)
    # A subscription waits for the retainer.
    client.subscribe("unused", 0)
    client.close()


def mqtt_retained(port, version, *topics):
    client = MqttClient(port, version)
    for topic in topics:
        client.subscribe(topic, 1)
        client.print_next()
    client.close()


class StompClient(stomp.ConnectionListener):
    def __init__(self, port):
        self.messages = queue.Queue()
        self.receipts = queue.Queue()
        self.connection = stomp.Connection12([("127.0.0.1", int(port))], vhost="/")
        self.connection.set_listener("", self)
        self.connection.connect("guest", "guest", wait=True)

    def on_message(self, frame):
        self.messages.put(frame)

    def on_receipt(self, frame):
        self.receipts.put(frame)

    def subscribe(self):
        self.connection.subscribe("/topic/news", "reader", headers={
            "durable": "true", "auto-delete": "false", "x-queue-name": "stomp.news",
            "receipt": "subscribed"})
        self.receipts.get(timeout=PATIENCE)

    def close(self):
        self.connection.disconnect(receipt="closed")
        self.receipts.get(timeout=PATIENCE)


def stomp_send(port):
    subscriber = StompClient(port)
    subscriber.subscribe()
    subscriber.close()
    publisher = StompClient(port)
    for number in range(2):
        publisher.connection.send("/topic/news", f"news {number}", "text/plain", {
            "persistent": "true", "priority": "3", "correlation-id": "c", "desk": "a:b",
            "receipt": "sent"})
        publisher.receipts.get(timeout=PATIENCE)
    publisher.close()


def stomp_publish(port, name, *bodies):
    publisher = StompClient(port)
    for body in bodies:
        publisher.connection.send("/amq/queue/" + name, body, headers={"receipt": "sent"})
        publisher.receipts.get(timeout=PATIENCE)
    publisher.close()


def stomp_receive(port):
    subscriber = StompClient(port)
    subscriber.subscribe()
    for _ in range(2):
        frame = subscriber.messages.get(timeout=PATIENCE)
        # It names the connection.
        del frame.headers["message-id"]
        print(frame.body, sorted(frame.headers.items()))
    subscriber.close()


if __name__ == "__main__":
    globals()[sys.argv[1]](*sys.argv[2:])
