"""A publisher and a consumer on pika. AmqpProgram.cs describes the variables and the output."""
import os
import threading
import time

import pika

NAME = os.environ["NAME"]


def say(line):
    os.write(1, f"{line}\n".encode())


def connect():
    return pika.BlockingConnection(pika.URLParameters(os.environ["URL"]))


def reconnecting(work):
    """Calls work with a new channel until it returns."""
    while True:
        try:
            with connect() as connection:
                channel = connection.channel()
                channel.queue_declare(NAME, durable=True)
                return work(channel)
        except (pika.exceptions.AMQPConnectionError, pika.exceptions.ChannelWrongStateError):
            time.sleep(0.1)


def check():
    """A topic exchange, a returned message, and a rejected message that becomes a dead letter."""
    with connect() as connection:
        channel = connection.channel()
        channel.confirm_delivery()
        dead = channel.queue_declare("", exclusive=True).method.queue
        arguments = {"x-dead-letter-exchange": "", "x-dead-letter-routing-key": dead}
        queue = channel.queue_declare("", exclusive=True, arguments=arguments).method.queue
        channel.queue_bind(queue, "amq.topic", f"{queue}.*")
        try:
            channel.basic_publish("amq.topic", f"{queue}.two.words", "lost", mandatory=True)
            raise AssertionError("an unroutable message was not returned")
        except pika.exceptions.UnroutableError:
            pass
        channel.basic_publish("amq.topic", f"{queue}.word", "poison", mandatory=True)
        channel.basic_reject(channel.basic_get(queue)[0].delivery_tag, requeue=False)
        _, properties, body = next(channel.consume(dead))
        death = properties.headers["x-death"][0]
        assert (body, death["reason"], death["queue"], death["count"]) == (b"poison", "rejected", queue, 1), death
    say("checked")


def consume(channel):
    channel.basic_qos(prefetch_count=3)
    for delivery, _, body in channel.consume(NAME):
        while not os.path.exists(os.environ["RESUME"]):
            time.sleep(0.05)
        say(f"handled {body.decode()}")
        channel.basic_ack(delivery.delivery_tag)


jobs = iter(range(10_000))


def publish(channel):
    channel.confirm_delivery()
    for job in jobs:
        if os.path.exists(os.environ["STOP"]):
            return
        channel.basic_publish("", NAME, str(job))
        say(f"confirmed {job}")
        time.sleep(0.05)


check()
threading.Thread(target=reconnecting, args=[consume]).start()
reconnecting(publish)
check()
