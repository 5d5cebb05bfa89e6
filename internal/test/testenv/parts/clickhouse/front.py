"""front.py FOLDER PORT USER PASSWORD serves the engine of chDB through the part of ClickHouse's HTTP interface that we use.

The engine runs the statements, one at a time. Only the login, the parameters and the status of errors are this program's.
"""

import base64
import http.server
import re
import sys
import threading
import urllib.parse

from chdb import session

folder, port, user, password = sys.argv[1:]
authorization = "Basic " + base64.b64encode(f"{user}:{password}".encode()).decode()
engine = session.Session(folder)
lock = threading.Lock()
current = {}  # the settings that the session has


def apply(settings):
    changes = [f"{name} = DEFAULT" for name in current if name not in settings]
    changes += [f"{name} = '{value}'" for name, value in settings.items() if current.get(name) != value]
    if changes:
        engine.query("SET " + ", ".join(changes))
    current.clear()
    current.update(settings)


def run(parameters, body):
    query, output = parameters.pop("query", None), parameters.pop("default_format", "TabSeparated")
    parameters.pop("wait_end_of_query", None)
    apply(parameters)
    if query is None:
        return engine.query(body.decode(), output).bytes()

    statement, _, input_format = query.rpartition(" FORMAT ")
    with open(folder + ".input", "wb") as file:
        file.write(body)
    return engine.query(f"{statement} FROM INFILE '{file.name}' FORMAT {input_format}").bytes()


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def do_POST(self):
        length = int(self.headers["Content-Length"])
        body = self.rfile.read(length)
        if len(body) < length:
            return
        if self.headers["Authorization"] != authorization:
            return self.respond(403, b"Code: 516. DB::Exception: Authentication failed. (AUTHENTICATION_FAILED)")

        try:
            with lock:
                result = run(dict(urllib.parse.parse_qsl(urllib.parse.urlsplit(self.path).query)), body)
        except Exception as error:
            text = error.object if isinstance(error, UnicodeDecodeError) else str(error).encode(errors="replace")
            return self.respond(500 if re.search(rb"Code: \d+", text) else 400, text)
        self.respond(200, result)

    def respond(self, status, body):
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass


http.server.ThreadingHTTPServer(("127.0.0.1", int(port)), Handler).serve_forever()
