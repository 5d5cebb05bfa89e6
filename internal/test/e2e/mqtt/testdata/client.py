"""Paho for Python. clients_test.go says what the program does."""
import queue
from os import environ as env

import paho.mqtt.client as mqtt

transport = "websockets" if env["SCHEME"].startswith("ws") else "tcp"
client = mqtt.Client(mqtt.CallbackAPIVersion.VERSION2, env["ID"], protocol=int(env["VERSION"]), transport=transport)
if env["SCHEME"] in ("mqtts", "wss"):
    client.tls_set(env["CA"], env.get("CERT"))
if "PASSWORD" in env:
    client.username_pw_set("fleet", env["PASSWORD"])

events = queue.Queue()
client.on_connect = lambda client, data, flags, reason, properties: events.put(reason)
client.on_subscribe = lambda client, data, packet_id, reasons, properties: events.put(reasons[0])
client.on_message = lambda client, data, message: events.put(message)


def expect_success():
    if (reason := events.get()).is_failure:
        raise SystemExit(str(reason))


client.connect("127.0.0.1", int(env["PORT"]))
client.loop_start()
expect_success()
client.subscribe("commands/" + env["ID"], 2)
expect_success()

for qos in range(3):
    client.publish("data/" + env["ID"], f"data-{qos}", qos).wait_for_publish()
for _ in range(3):
    command = events.get()
    print(command.qos, command.payload.decode())
client.disconnect()
client.loop_stop()
