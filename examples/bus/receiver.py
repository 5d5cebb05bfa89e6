"""Prints the body of each webhook call whose signature fits WEBHOOK_SECRET, and refuses the others."""

import base64
import hmac
import os
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

KEY = base64.b64decode(os.environ["WEBHOOK_SECRET"].removeprefix("whsec_"))


class Receiver(BaseHTTPRequestHandler):
    def do_POST(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        timestamp = self.headers.get("Webhook-Timestamp", "0")
        signed = f"{self.headers.get('Webhook-Id')}.{timestamp}.".encode() + body
        expected = "v1," + base64.b64encode(hmac.digest(KEY, signed, "sha256")).decode()

        signatures = self.headers.get("Webhook-Signature", "").split()
        is_valid = abs(time.time() - int(timestamp)) < 300 and any(hmac.compare_digest(s, expected) for s in signatures)
        if is_valid:
            print(body.decode(), flush=True)
        self.send_response(204 if is_valid else 401)
        self.end_headers()


ThreadingHTTPServer(("127.0.0.1", int(os.environ["WEBHOOK_PORT"])), Receiver).serve_forever()
