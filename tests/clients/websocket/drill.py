"""A client without a library, in the random drill. tests/drill/application.py describes its arguments and its output.

It logs in once, and again only if its token is refused. Like Vitastor, it watches by a WebSocket, and drops each frame
that is not a whole message."""

import base64
import http.client
import itertools
import json
import os
import ssl
import sys
import threading
import time
from collections.abc import Callable
from typing import Any

PREFIX = "/app/random/"
TLS = ssl.create_default_context(cafile="both.pem")
TLS.load_cert_chain("library.pem", "library.key")


def report(*words: object) -> None:
    os.write(1, " ".join(map(str, words)).replace("\n", " ").encode() + b"\n")


def b64(text: str) -> str:
    return base64.b64encode(text.encode()).decode()


class Application:
    token = ""
    puts = watched = 0
    login = threading.Lock()

    def call(self, link: http.client.HTTPSConnection, route: str, **fields: str) -> Any:
        link.request("POST", f"/v3/{route}", json.dumps(fields), {"Authorization": self.token} if self.token else {})
        response = json.load(link.getresponse())
        if "invalid auth token" in response.get("message", ""):
            report("logged_out")
            self.token = ""
        if "header" not in response:
            raise ConnectionError(response)
        return response

    def log_in(self, link: http.client.HTTPSConnection) -> None:
        with self.login:
            self.token = self.token or self.call(link, "auth/authenticate", name="app", password="first")["token"]

    def put(self, link: http.client.HTTPSConnection) -> None:
        while True:
            self.puts += 1
            key = f"{PREFIX}websocket/{self.puts}"
            report("put", key, self.call(link, "kv/put", key=b64(key), value=b64("v"))["header"]["revision"])
            time.sleep(0.5)

    def watch(self, link: http.client.HTTPSConnection) -> None:
        current = int(self.call(link, "kv/range", key=b64(PREFIX))["header"]["revision"])
        if not self.watched:
            self.watched = current
            report("listed", current)
        request = json.dumps({"create_request": {"key": b64(PREFIX), "range_end": b64(PREFIX[:-1] + "0"),
                                                 "start_revision": self.watched + 1}}).encode().ljust(126)
        link.sock.settimeout(20)
        with link.sock.makefile("rb") as frames:
            link.sock.sendall(f"GET /v3/watch HTTP/1.1\r\nHost: server\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n"
                              f"Sec-WebSocket-Key: {b64('sixteen letters.')}\r\nSec-WebSocket-Version: 13\r\n"
                              f"Sec-WebSocket-Protocol: Bearer, {self.token}\r\n\r\n".encode())
            while frames.readline().strip():
                pass
            link.sock.sendall(b"\x81\xfe" + len(request).to_bytes(2) + bytes(4) + request)
            while True:
                kind, size = frames.read(2)
                text = frames.read(int.from_bytes(frames.read({126: 2, 127: 8}[size])) if size > 125 else size)
                if kind == 0x81:
                    self.on_message(json.loads(text)["result"])

    def on_message(self, response: Any) -> None:
        if response.get("canceled"):
            self.watched = 0 if "compact_revision" in response else self.watched
            raise ConnectionError(response)
        for event in response.get("events", []):
            self.watched = int(event["kv"]["mod_revision"])
            report("event", self.watched)

    def repeat(self, activity: Callable[[http.client.HTTPSConnection], None]) -> None:
        for url in itertools.cycle(sys.argv[2:]):
            link = http.client.HTTPSConnection(url.removeprefix("https://"), timeout=5, context=TLS)
            try:
                self.log_in(link)
                activity(link)
            except (OSError, ValueError, KeyError, http.client.HTTPException) as error:
                report("failed", activity.__name__, repr(error))
            link.close()
            time.sleep(0.5)


application = Application()
for one in application.put, application.watch:
    threading.Thread(target=application.repeat, args=[one]).start()
