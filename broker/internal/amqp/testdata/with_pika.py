"""Uses the broker at the URL in the first argument with pika."""
import decimal
import sys
import unittest

import pika

check = unittest.TestCase()
connection = pika.BlockingConnection(pika.URLParameters(sys.argv[1] + "?heartbeat=2&frame_max=8192"))
channel = connection.channel()
channel.confirm_delivery()
channel.exchange_declare("pika", "topic")
channel.queue_declare("pika_requests", durable=True)
channel.queue_bind("pika_requests", "pika", "rpc.#")
replies = channel.queue_declare("", exclusive=True).method.queue

with check.assertRaises(pika.exceptions.UnroutableError):
    channel.basic_publish("pika", "nobody", b"", mandatory=True)


def serve(channel, method, properties, body):
    if not method.redelivered:
        return channel.basic_nack(method.delivery_tag)
    channel.basic_publish("", properties.reply_to, body.upper(), properties)
    channel.basic_ack(method.delivery_tag)


server = connection.channel()
server.basic_qos(prefetch_count=1)
server.basic_consume("pika_requests", serve)
connection.sleep(8)  # only heartbeats keep the connection open

headers = {"list": [1, 2**40, None, True, "é"], "price": decimal.Decimal("1.25")}
sent = pika.BasicProperties(reply_to=replies, correlation_id="7", priority=3, delivery_mode=2, headers=headers)
channel.basic_publish("pika", "rpc.upper", b"x" * 100_000, sent)
_, properties, body = next(channel.consume(replies, auto_ack=True, inactivity_timeout=30))
check.assertEqual((vars(properties), body), (vars(sent), b"X" * 100_000))
check.assertEqual(channel.basic_get("pika_requests"), (None, None, None))

# This comes last, since pika raises the error again when the connection next waits.
with check.assertRaisesRegex(pika.exceptions.ChannelClosedByBroker, "404"):
    connection.channel().queue_declare("pika_missing", passive=True)
connection.close()
print("passed")
