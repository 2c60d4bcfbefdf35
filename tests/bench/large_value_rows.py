"""The benchmark's rows for values of 12 KB, the size of a pod."""

from typing import Any

VALUE_BYTES = 12_000


def add_large_value_rows(bench: Any) -> None:
    if not bench.wanted("large"):
        return
    sizes = {"keys": max(600, bench.settings.keys // 5), "value": VALUE_BYTES}
    with bench.servers(arguments=[f"--quota-backend-bytes={8 << 30}"]) as servers:
        for server in servers.values():
            bench.client(server.start(), "fill", in_flight=2, **sizes)
        bench.add_rate_and_cpu("list of 500 values of 12 KB, 8 in flight", bench.calls(servers, "list", 8, **sizes),
                               3, 0.2)
        bench.add_rate_and_cpu("put of 12 KB, 64 in flight on 8 connections",
                               bench.calls(servers, "put", 64, writes=True, connections=8, **sizes), 3, 0.25)
