"""Publishes events with the CloudEvents SDK, and prints those that it receives; see clients_test.go."""

import sys
import urllib.request
from http.server import BaseHTTPRequestHandler, HTTPServer

from cloudevents.core.bindings.http import HTTPMessage, from_http_event, to_binary_event, to_structured_event
from cloudevents.core.v1.event import CloudEvent
from standardwebhooks import Webhook

url, port, secret = sys.argv[1:]


class Receiver(BaseHTTPRequestHandler):
    def do_POST(self):
        body = self.rfile.read(int(self.headers["Content-Length"]))
        Webhook(secret).verify(body, dict(self.headers))
        event = from_http_event(HTTPMessage(dict(self.headers), body))
        print(event.get_id(), event.get_extension("region"), event.get_data()["city"], flush=True)
        self.send_response(204)
        self.end_headers()


server = HTTPServer(("127.0.0.1", int(port)), Receiver)
for name, encode in {"binary": to_binary_event, "structured": to_structured_event}.items():
    attributes = {"id": name, "source": "/python", "type": "order", "region": "eu", "datacontenttype": "application/json"}
    message = encode(CloudEvent(attributes, {"city": "Köln"}))
    urllib.request.urlopen(urllib.request.Request(url, message.body, message.headers))
server.serve_forever()
