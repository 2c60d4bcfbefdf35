"""What the examples share: calls of the JSON gateway, with Python's standard library only."""

import base64
import json
import os
import threading
import urllib.error
import urllib.request
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

ENDPOINT = os.environ.get("ENDPOINT", "127.0.0.1:2379")


def encode(text: str) -> str:
    return base64.b64encode(text.encode()).decode()


def value(kv: dict[str, str]) -> str:
    return base64.b64decode(kv.get("value", "")).decode()


def under(folder: str) -> dict[str, str]:
    """The range of all keys that begin with `folder` and a slash. "0" is the character after the slash."""
    return {"key": encode(folder + "/"), "range_end": encode(folder + "0")}


def post(route: str, request: dict[str, Any], timeout: float | None = None) -> Any:
    try:
        return urllib.request.urlopen(f"http://{ENDPOINT}/v3/{route}", json.dumps(request).encode(), timeout)
    except urllib.error.HTTPError as error:
        raise OSError(f"{route}: {error.read().decode()}") from None


def call(route: str, request: dict[str, Any], timeout: float | None = None) -> Any:
    with post(route, request, timeout) as response:
        return json.load(response)


def wait_for_change(keys: dict[str, str], read: Any) -> None:
    """Returns once `keys` may differ from the response `read`."""
    with post("watch", {"create_request": {**keys, "start_revision": int(read["header"]["revision"]) + 1}}) as stream:
        stream.readline()  # The first message confirms the watch.
        stream.readline()


@contextmanager
def session() -> Iterator[tuple[str, threading.Event]]:
    """A lease that is kept alive, and an event that is set once that fails. The lease's keys end with it."""
    lease = call("lease/grant", {"TTL": 15})["ID"]
    ended = threading.Event()

    def keep_alive() -> None:
        try:
            while not ended.wait(3) and "TTL" in call("lease/keepalive", {"ID": lease}, timeout=5)["result"]:
                pass
        finally:
            ended.set()

    threading.Thread(target=keep_alive, daemon=True).start()
    try:
        yield lease, ended
    finally:
        if not ended.is_set():
            ended.set()
            call("lease/revoke", {"ID": lease})
