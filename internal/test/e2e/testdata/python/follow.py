"""Consumes a topic with librdkafka in a group until it is killed, and prints partition, offset and value of each record.

Arguments: bootstrap servers, topic, group, and earliest or latest.
"""

import sys

from confluent_kafka import Consumer

servers, topic, group, start = sys.argv[1:]
consumer = Consumer({
    "bootstrap.servers": servers,
    "group.id": group,
    "auto.offset.reset": start,
    "topic.metadata.refresh.interval.ms": 2000,
})
consumer.subscribe([topic])

while True:
    lines = []
    for record in consumer.consume(1000, 0.1):
        if record.error():
            sys.exit(str(record.error()))
        lines.append(f"{record.partition()} {record.offset()} {record.value().decode()}\n")
    sys.stdout.write("".join(lines))
    sys.stdout.flush()
