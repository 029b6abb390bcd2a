"""The delay levels that NServiceBus documents, and one endpoint. See delays_test.cpp."""
import sys
import time

import amqp

LEVELS = 28
mode, port, vhost, *arguments = sys.argv[1:]


def level(number):
    return f"nsb.v2.delay-level-{number:02}" if number >= 0 else "nsb.v2.delay-delivery"


def declare(channel):
    lasting = {"durable": True, "auto_delete": False}
    channel.exchange_declare(level(-1), "topic", **lasting)
    for number in range(LEVELS):
        higher_bits = "*." * (LEVELS - 1 - number)
        channel.exchange_declare(level(number), "topic", **lasting)
        channel.queue_declare(level(number), **lasting, arguments={
            "x-queue-type": "quorum", "x-dead-letter-strategy": "at-least-once", "x-overflow": "reject-publish",
            "x-message-ttl": 1000 << number, "x-dead-letter-exchange": level(number - 1)})
        channel.queue_bind(level(number), level(number), higher_bits + "1.#")
        channel.exchange_bind(level(number - 1), level(number), higher_bits + "0.#")
    channel.exchange_declare("sales", "fanout", **lasting)
    channel.queue_declare("sales", **lasting, arguments={"x-queue-type": "quorum"})
    channel.queue_bind("sales", "sales")
    channel.exchange_bind("sales", level(-1), "#.sales")


def send(channel):
    for seconds in map(int, arguments):
        channel.basic_publish(amqp.Message(f"{seconds} {time.time() + seconds}", delivery_mode=2),
                              level(seconds.bit_length() - 1), ".".join(f"{seconds:0{LEVELS}b}") + ".sales")


def work(channel):
    def record(message):
        with open(arguments[0], "a", encoding="ascii") as file:
            file.write(f"nservicebus {message.body} {time.time()}\n")
        channel.basic_ack(message.delivery_tag)

    channel.basic_consume("sales", callback=record)
    while True:
        channel.connection.drain_events()


with amqp.Connection(f"127.0.0.1:{port}", virtual_host=vhost, confirm_publish=True) as connection:
    {"declare": declare, "send": send, "work": work}[mode](connection.channel())
