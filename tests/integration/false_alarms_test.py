"""The checker raises no alarm on three correct members that restart. The requests are those of the comparison with
etcd, and the legal ones that it leaves out."""

import argparse
import concurrent.futures
import contextlib
import threading

from tests.integration.checker import Checker
from tests.integration.drawn_history import answers
from tests.integration.drawn_requests import ALL, INT64_MAX, Draws
from tests.integration.servers import Cluster
from tests.integration.transports import Grpc, methods_of
from tests.options import DESCRIPTORS, METASTORE, SIMULATOR

CALLS_A_STREAM = 100
WATCH_IDS = [0, 0, -1, -1, -2, 1, 2, INT64_MAX]


def replacement(draw):
    """Only a delete without an end may cover a put of its own transaction."""
    delete = {"request_delete_range": draw.delete() | {"range_end": ALL["range_end"]}}
    return {"success": draw.sample([delete, {"request_put": draw.put()}, draw.operation(1)], 3)}


def call(draw, side, watch):
    weights, requests = zip(
        (22, lambda: side.call("Put", draw.put())),
        (18, lambda: side.call("Range", draw.range())),
        (4, lambda: side.call("DeleteRange", draw.delete())),
        (20, lambda: side.call("Txn", draw.txn())),
        (6, lambda: side.call("Txn", replacement(draw))),
        (2, lambda: side.call("Compact", draw.compaction())),
        (4, lambda: side.call("LeaseGrant", draw.grant() | draw.some(20, TTL=draw.randint(-1, 3), ID=0))),
        (2, lambda: side.call("LeaseRevoke", {"ID": draw.lease()})),
        (2, lambda: side.call("LeaseTimeToLive", {"ID": draw.lease()} | draw.some(70, keys=True))),
        (1, lambda: side.call("HashKV", {"revision": draw.some_revision()})),
        (1, lambda: answers(side, "LeaseKeepAlive", {"ID": draw.lease()})[0]),
        (2, lambda: answers(side, "RangeStream", draw.range())[0]),
        (6, lambda: watch.send({"create_request": draw.watch() | {"watch_id": draw.choice(WATCH_IDS)}})),
        (4, lambda: watch.send({"cancel_request": {"watch_id": draw.choice(WATCH_IDS)}})),
        (2, lambda: watch.send(draw.some(90, progress_request={}))), strict=True)
    response = draw.choices(requests, weights)[0]() or {}
    draw.revision = max(draw.revision, int(response.get("header", {}).get("revision", 0)))


def drain(stream):
    while (response := stream.read()) and "code" not in response:
        pass


def run_client(side, draw, calls):
    with contextlib.closing(side):
        for _ in range(calls // CALLS_A_STREAM):
            with contextlib.closing(side.open("Watch", {"create_request": ALL | {"prev_kv": True}})) as watch:
                reader = threading.Thread(target=drain, args=[watch])
                reader.start()
                for _ in range(CALLS_A_STREAM):
                    call(draw, side, watch)
            reader.join()


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--rounds", type=int, default=3, help="in each one, a member restarts")
    parser.add_argument("--calls", type=int, default=1000, help="in each round, at each of the other members")
    options = parser.parse_args()
    methods, order = methods_of(DESCRIPTORS), Draws(options.seed)
    clients = [Draws(order.random()) for _ in range(2)]
    for client in clients:
        client.for_etcd = False
    flags = ["--unsafe-no-fsync", "--auto-compaction-retention=2s", "--watch-progress-notify-interval=100ms"]
    with Cluster(METASTORE, arguments=flags) as cluster, contextlib.ExitStack() as stack:
        checkers = [stack.enter_context(Checker(SIMULATOR, one.data_directory, one.directory))
                    for one in cluster.members]
        pool = stack.enter_context(concurrent.futures.ThreadPoolExecutor())
        for number in range(1, options.rounds + 1):
            restarted, *others = order.sample(cluster.members, 3)
            runs = pool.map(run_client, [Grpc(one.endpoint, methods) for one in others], clients, [options.calls] * 2)
            order.choice([restarted.kill, restarted.terminate])()
            restarted.start()
            list(runs)
            print(f"{number * 2 * options.calls} calls, revision {clients[0].revision}", flush=True)
            if any(checker.metric("violations") for checker in checkers):
                break
        for checker in checkers:
            print(checker.finish())
            assert checker.metric("checked_seconds") > 0, checker.log()
        assert clients[0].revision > options.calls / 10, "the clients have hardly written"


if __name__ == "__main__":
    main()
    raise SystemExit
