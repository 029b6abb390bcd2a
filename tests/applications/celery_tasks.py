"""Celery with a quorum queue, and so with its native delayed delivery. See delays_test.cpp."""
import sys
import time

from celery import Celery
from kombu import Exchange, Queue
from kombu.transport import native_delayed_delivery as levels

mode, port, vhost, *arguments = sys.argv[1:]
tasks = Queue("tasks", Exchange("tasks", "topic"), "tasks", queue_arguments={"x-queue-type": "quorum"})
app = Celery("shop", broker=f"amqp://guest:guest@127.0.0.1:{port}/{vhost}")
app.conf.update(task_queues=[tasks], task_default_queue="tasks", worker_enable_remote_control=False,
                broker_transport_options={"confirm_publish": True})


@app.task
def record(delay, due):
    with open(arguments[0], "a", encoding="ascii") as file:
        file.write(f"celery {delay} {due} {time.time()}\n")


if mode == "declare":
    with app.connection_for_write() as connection:
        tasks(connection.default_channel).declare()
        levels.declare_native_delayed_delivery_exchanges_and_queues(connection, "quorum")
        levels.bind_queue_to_native_delayed_delivery_exchange(connection, tasks)
elif mode == "send":
    for seconds in map(int, arguments):
        record.apply_async((seconds, time.time() + seconds), countdown=seconds or None)
else:
    app.Worker(pool="solo", without_gossip=True, without_mingle=True, without_heartbeat=True).start()
