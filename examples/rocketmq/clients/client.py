"""Uses each kind of message and of consumer with RocketMQ's client for Python. ../README.md says how it is run."""

import os
import sys
import threading
import time

from rocketmq import (ClientConfiguration, ConsumeResult, Credentials, FilterExpression, Message, MessageListener, Producer,
                      PushConsumer, SimpleConsumer, TransactionChecker, TransactionResolution)
from rocketmq.grpc_protocol import FilterType

LANGUAGE = "python"
config = ClientConfiguration(sys.argv[1], Credentials(os.getenv("ACCESS_KEY", ""), os.getenv("SECRET", "")))
transport = {"tls_enable": True} if os.getenv("OTHER_TRANSPORT") else {}


def say(*words):
    os.write(1, (" ".join(words) + "\n").encode())  # one write, since several threads print


def show(role, message_id, m):
    say(role, message_id, m.body.decode(), m.tag, ",".join(m.keys), m.properties["amount"])


class Listener(MessageListener):
    def __init__(self, role):
        self.role = role
        self.failed = set()  # this client does not count the attempts of a FIFO message

    def consume(self, m):
        if m.body.endswith(b"-retried") and m.message_id not in self.failed:
            self.failed.add(m.message_id)
            return ConsumeResult.FAILURE
        show(self.role, m.message_id, m)
        return ConsumeResult.SUCCESS


class Checker(TransactionChecker):
    def check(self, m):
        return TransactionResolution.TRANSACTION_RESOLUTION_UNSPECIFIED


def receive(consumer):
    while consumer.is_running:
        try:
            for m in consumer.receive(16, 60) or []:
                consumer.ack(m)
                show("simple", m.message_id, m)
        except Exception as e:
            print("receiving has failed:", e, file=sys.stderr)
            time.sleep(1)


def new_message(topic, name, tag, amount):
    m = Message()
    m.topic, m.body, m.tag, m.keys = topic, f"{LANGUAGE}-{name}".encode(), tag, f"key-{name}"
    m.add_property("amount", amount)
    return m


def send_all(producer):
    def send(m, transaction=None):
        show("sent", producer.send(m, transaction).message_id, m)

    send(new_message("orders", "other-tag", "open", "20"))
    send(new_message("orders", "small", "sent", "5"))
    send(new_message("orders", "retried", "paid", "20"))

    delayed = new_message("orders", "delayed", "paid", "20")
    delayed.delivery_timestamp = int(time.time()) + 2
    send(delayed)

    for name in ["step1", "step2-retried", "step3"]:
        step = new_message("steps", name, "paid", "20")
        step.message_group = LANGUAGE
        send(step)

    transaction = producer.begin_transaction()
    producer.send(new_message("orders", "rolled-back", "paid", "20"), transaction)
    transaction.rollback()

    transaction = producer.begin_transaction()
    send(new_message("orders", "committed", "paid", "20"), transaction)
    transaction.commit()


def main():
    simple = SimpleConsumer(config, f"{LANGUAGE}-simple", {"orders": FilterExpression("paid || sent")}, 5, **transport)
    large = FilterExpression("amount > 10", FilterType.SQL)
    push = PushConsumer(config, f"{LANGUAGE}-push", Listener("push"), {"orders": large}, **transport)
    fifo = PushConsumer(config, f"{LANGUAGE}-fifo", Listener("fifo"), {"steps": FilterExpression()}, **transport)
    producer = Producer(config, ("orders", "steps"), Checker(), **transport)
    clients = [producer, push, fifo, simple]
    for client in clients:
        client.startup()
    threading.Thread(target=receive, args=(simple,), daemon=True).start()

    say("ready")
    sys.stdin.readline()
    send_all(producer)

    sys.stdin.read()
    for client in clients:
        client.shutdown()


main()
