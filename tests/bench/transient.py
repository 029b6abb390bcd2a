"""The loads and measurements of transient.sh."""
import glob
import os
import random
import sys

import pika

PORT, WORK, ROUNDS = int(sys.argv[1]), sys.argv[2], int(sys.argv[3])
TRANSIENT, PERSISTENT = 1, 2


def cpu_seconds():
    """Of the broker and of everything that it has started."""
    stats = {}
    for path in glob.glob("/proc/[0-9]*/stat"):
        try:
            stats[int(path.split("/")[2])] = open(path).read().rpartition(")")[2].split()
        except OSError:
            pass

    def ticks(pid):
        children = (child for child, fields in stats.items() if int(fields[1]) == pid)
        return sum(map(int, stats[pid][11:15])) + sum(map(ticks, children))

    return ticks(int(open(WORK + "/pid").read())) / os.sysconf("SC_CLK_TCK")


def stored(pattern):
    return set(glob.glob(f"{WORK}/repository/{pattern}"))


class Load:
    """Messages of 1 kB. One connection publishes, and consumes without a prefetch limit."""

    def __init__(self, mode):
        address = pika.ConnectionParameters("127.0.0.1", PORT, heartbeat=0)
        self.connection = pika.BlockingConnection(address)
        self.channel = self.connection.channel()
        self.properties = pika.BasicProperties(delivery_mode=mode)
        self.queues, self.held = [], []

    def declare(self, queue):
        self.channel.queue_declare(queue, durable=True)
        self.queues.append(queue)

    def publish(self, queue):
        self.channel.basic_publish("", queue, os.urandom(1000), self.properties)

    def hold(self, count):
        self.declare("jobs")
        self.channel.basic_consume("jobs", lambda _, m, *rest: self.held.append(m.delivery_tag))
        for sent in range(count):
            self.publish("jobs")
            while sent - len(self.held) > 500:
                self.connection.process_data_events(0.01)

    def replace(self, position):
        self.publish("jobs")
        self.channel.basic_ack(self.held.pop(position))

    def run(self, rounds, step):
        """Takes 20 steps a second, until that many more backups exist."""
        before = stored("manifests/*.manifest")
        while len(stored("manifests/*.manifest") - before) < rounds:
            step()
            self.connection.sleep(0.05)

    def close(self):
        for queue in self.queues:
            self.channel.queue_delete(queue)
        self.connection.close()


def backlog(load):
    load.hold(50000)
    return lambda: load.replace(0)


def shuffled(load):
    load.hold(5000)  # RabbitMQ searches all of them for each acknowledgement
    return lambda: load.replace(random.randrange(len(load.held)))


def idle(load):
    for number in range(1000):
        load.declare(f"mailbox-{number}")
        load.publish(f"mailbox-{number}")
    return lambda: None


def measure(prepare, mode):
    """Returns the bytes and the CPU seconds of a round."""
    load = Load(mode)
    step = prepare(load)
    load.run(3, step)
    packs, cpu = stored("packs/*.pack"), cpu_seconds()
    load.run(ROUNDS, step)
    cpu = cpu_seconds() - cpu
    size = sum(map(os.path.getsize, stored("packs/*.pack") - packs))
    load.close()
    return size / ROUNDS, cpu / ROUNDS


LOADS = {load.__name__: load for load in (backlog, shuffled, idle)}
print("| Load | kB a round, transient / persistent | Ratio | CPU seconds a round | Ratio |")
print("|---|---|---|---|---|")
for name in sys.argv[4:] or LOADS:
    base_size, base_cpu = measure(LOADS[name], PERSISTENT)
    size, cpu = measure(LOADS[name], TRANSIENT)
    print(f"| {name} | {size / 1000:.0f} / {base_size / 1000:.0f} | {size / max(base_size, 1):.1f}"
          f" | {cpu:.2f} / {base_cpu:.2f} | {cpu / base_cpu:.1f} |", flush=True)
