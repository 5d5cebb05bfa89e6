"""Runs a Celery worker and its caller on the broker at the URL in the first argument."""
import subprocess
import sys

from celery import Celery

app = Celery("tasks", broker=sys.argv[1], backend="rpc://")
app.conf.update(
    task_acks_late=True,
    worker_prefetch_multiplier=1,
    worker_send_task_events=True,
    broker_transport_options={"confirm_publish": True},
)


@app.task
def add(a, b):
    return a + b


@app.task(bind=True)
def flaky(self):
    if self.request.retries < 2:
        raise self.retry(countdown=0.1)
    return self.request.retries


if sys.argv[2:] == ["worker"]:
    sys.exit(app.worker_main(["worker", "--concurrency=1", "--hostname=test@localhost"]))

worker = subprocess.Popen([sys.executable, *sys.argv, "worker"])
try:
    with app.connection() as connection:  # on RabbitMQ 4, Celery can't raise the prefetch count of a running worker
        held = 0 if connection.connection.server_properties["product"] == "RabbitMQ" else 2
    for _ in range(held):  # the worker holds these, and raises its prefetch count to go on
        add.apply_async((0, 0), countdown=3600)
    results = [add.delay(i, i) for i in range(10)]
    assert [result.get(timeout=30) for result in results] == list(range(0, 20, 2))
    assert flaky.delay().get(timeout=30) == 2
    assert isinstance(add.delay(1, "a").get(timeout=30, propagate=False), TypeError)
    assert len(app.control.ping(timeout=30, limit=1)) == 1
finally:
    worker.terminate()
    worker.wait()
print("passed")
