"""A Celery application with default settings, for protocols_test.cpp. Both modes end at SIGTERM.

    celery_application.py send PORT FILE    sends ten numbered tasks a second, then prints how many
    celery_application.py work PORT FILE    runs a worker; each task appends its number to FILE
"""
import signal
import sys

from celery import Celery

mode, port, done = sys.argv[1:]
app = Celery("shop", broker=f"amqp://guest:guest@127.0.0.1:{port}//")


@app.task
def record(number):
    with open(done, "a", encoding="ascii") as file:
        file.write(f"{number}\n")


def send():
    signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])
    sent = 0
    while not signal.sigtimedwait([signal.SIGTERM], 0.1):
        record.delay(sent)
        sent += 1
    print(sent)


if mode == "send":
    send()
else:
    app.Worker(concurrency=2).start()
