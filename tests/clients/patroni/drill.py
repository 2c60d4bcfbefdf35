"""Patroni's own client in the random drill. tests/drill/application.py describes its arguments and its output."""

import itertools
import os
import sys
import threading
import time
from typing import Any

from patroni.dcs import etcd3
from patroni.postgresql.mpp import Null


def report(*words: object) -> None:
    os.write(1, " ".join(map(str, words)).replace("\n", " ").encode() + b"\n")


def watch(cache: Any, revision: str, original: Any = etcd3.KVCache._do_watch) -> None:
    report("listed", revision)
    original(cache, revision)


def process_event(cache: Any, event: Any, original: Any = etcd3.KVCache._process_event) -> None:
    report("event", event["kv"]["mod_revision"])
    original(cache, event)


def hold_lease() -> None:
    while True:
        try:
            store.refresh_lease()
            report("renewed", store._lease)
        except Exception as error:
            report("failed lease", repr(error))
        time.sleep(store.loop_wait)


etcd3.KVCache._do_watch, etcd3.KVCache._process_event = watch, process_event
store = etcd3.Etcd3({
    "namespace": "/app", "scope": "random", "name": "drill", "ttl": int(sys.argv[1]), "loop_wait": 2,
    "retry_timeout": 6, "hosts": [url.removeprefix("https://") for url in sys.argv[2:]], "use_proxies": True,
    "protocol": "https", "cacert": "both.pem", "cert": "library.pem", "key": "library.key",
    "username": "app", "password": "first"}, Null())
threading.Thread(target=hold_lease).start()
for number in itertools.count():
    key = f"/app/random/patroni/{number}"
    try:
        report("put", key, store.retry(store._client.put, key, "v")["header"]["revision"])
    except Exception as error:
        report("failed put", repr(error))
    time.sleep(0.5)
