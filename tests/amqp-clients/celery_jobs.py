"""A Celery client, which also starts its worker. AmqpProgram.cs describes the variables and the output."""
import os
import subprocess
import sys
import threading
import time

import celery

app = celery.Celery("jobs", broker=os.environ["URL"], backend="rpc://")
if os.environ["CONFIRM"] == "True":
    app.conf.broker_transport_options = {"confirm_publish": True}


def say(line):
    os.write(1, f"{line}\n".encode())


@app.task(name="work", ignore_result=True)
def work(job):
    while not os.path.exists(os.environ["RESUME"]):
        time.sleep(0.05)
    say(f"handled {job}")


@app.task(name="clock")
def clock():
    return time.time()


@app.task(name="flaky", bind=True)
def flaky(task):
    if task.request.retries < 2:
        raise task.retry(countdown=0.1)
    return task.request.retries


def check():
    """Results, retries, an ETA, control commands and events."""
    assert flaky.delay().get(timeout=60) == 2
    began = time.time()
    assert clock.apply_async(countdown=1).get(timeout=60) >= began + 1

    assert list(app.control.ping(timeout=60, limit=1)[0].values()) == [{"ok": "pong"}]
    assert app.control.enable_events(reply=True, timeout=60, limit=1)
    listens, succeeded = threading.Event(), threading.Event()
    receiver = app.events.Receiver(app.connection(), handlers={"task-succeeded": lambda event: succeeded.set()})
    receiver.on_consume_ready = lambda *arguments, **options: listens.set()
    threading.Thread(target=receiver.capture, daemon=True).start()
    assert listens.wait(60)
    clock.delay().get(timeout=60)
    assert succeeded.wait(60)
    say("checked")


def main():
    worker = subprocess.Popen([sys.executable, "-m", "celery", "-q", "-A", "celery_jobs", "worker", "-c", "2"])

    # The rpc backend does not reconnect, so each check has its own process.
    subprocess.run([sys.executable, __file__, "check"], check=True)
    for job in range(10_000):
        if os.path.exists(os.environ["STOP"]):
            break
        work.delay(job)
        say(f"confirmed {job}")
        time.sleep(0.05)
    subprocess.run([sys.executable, __file__, "check"], check=True)
    worker.wait()


if __name__ == "__main__":
    check() if sys.argv[1:] == ["check"] else main()
