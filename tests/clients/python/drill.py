"""python-etcd3 in the random drill. tests/drill/application.py describes its arguments and its output.

The library takes one endpoint, and neither retries nor logs in again. So each error leads to a new client."""

import itertools
import os
import sys
import threading
import time
import traceback
from collections.abc import Callable
from typing import Any

# The messages of etcd3 come from a protoc that is too old for protobuf's native code.
os.environ["PROTOCOL_BUFFERS_PYTHON_IMPLEMENTATION"] = "python"

import etcd3

PREFIX = "/app/random/"
TTL = int(sys.argv[1])


def report(*words: object) -> None:
    os.write(1, " ".join(map(str, words)).replace("\n", " ").encode() + b"\n")


class Application:
    puts = watched = lease_id = 0

    def put(self, client: Any) -> None:
        self.puts += 1
        key = f"{PREFIX}python/{self.puts}"
        report("put", key, client.put(key, "v").header.revision)
        time.sleep(0.5)

    def watch(self, client: Any) -> None:
        if not self.watched:
            self.watched = client.get_response(PREFIX).header.revision
            report("listed", self.watched)
        try:
            for event in client.watch_prefix(PREFIX, start_revision=self.watched + 1)[0]:
                self.watched = event.mod_revision
                report("event", self.watched)
        except etcd3.exceptions.RevisionCompactedError:
            self.watched = 0
            raise

    def lease(self, client: Any) -> None:
        self.lease_id = self.lease_id or client.lease(TTL).id
        if list(client.refresh_lease(self.lease_id))[0].TTL > 0:
            report("renewed", self.lease_id)
            time.sleep(TTL / 3)
        else:
            self.lease_id = 0


def repeat(activity: Callable[[Any], None]) -> None:
    for url in itertools.cycle(sys.argv[2:]):
        try:
            with etcd3.client(*url.removeprefix("https://").split(":"), ca_cert="both.pem", cert_cert="library.pem",
                              cert_key="library.key", user="app", password="first", timeout=5,
                              grpc_options=[("grpc.max_receive_message_length", -1)]) as client:
                while True:
                    activity(client)
        except Exception as error:
            report("failed", activity.__name__, repr(error))
        time.sleep(0.5)


application = Application()
for one in (application.put, application.watch, *([application.lease] if TTL else [])):
    threading.Thread(target=repeat, args=[one]).start()
# grpcio can hang past a call's deadline. The log then shows where.
while True:
    time.sleep(60)
    for frame in sys._current_frames().values():
        print("A thread is at:\n", *traceback.format_stack(frame), file=sys.stderr, flush=True)
