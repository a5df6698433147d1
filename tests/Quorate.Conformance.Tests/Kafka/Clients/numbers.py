"""Writes "producer number" from several idempotent producers until SIGINT; prints each record that was acknowledged.

Arguments: brokers, topic, number of producers, and the pause after each record in milliseconds.
"""
import signal
import sys
import threading
from confluent_kafka import Producer

brokers, topic, count = sys.argv[1], sys.argv[2], int(sys.argv[3])
pause = int(sys.argv[4]) / 1000
stop = threading.Event()
signal.signal(signal.SIGINT, lambda *_: stop.set())
lock = threading.Lock()
failures = []


def told(error, message):
    if error is not None:
        failures.append(str(error))
        return
    with lock:
        print(message.value().decode(), flush=True)


def write(name):
    producer = Producer({
        "bootstrap.servers": brokers, "enable.idempotence": True, "linger.ms": 5, "message.timeout.ms": 120000,
        "reconnect.backoff.max.ms": 500, "retry.backoff.ms": 50,
    })
    number = 0
    while not stop.is_set():
        if len(producer) < 200:
            producer.produce(topic, f"p{name} {number}", on_delivery=told, partition=0)
            number += 1
        producer.poll(0.001)
        stop.wait(pause)
    if producer.flush(60) > 0:
        failures.append("not all was answered in 60 s")


threads = [threading.Thread(target=write, args=(i,)) for i in range(count)]
for thread in threads:
    thread.start()
while any(thread.is_alive() for thread in threads):
    for thread in threads:
        thread.join(0.1)
if failures:
    print(failures[0], len(failures), file=sys.stderr)
    sys.exit(1)
