"""The benchmark's rows for values of 12 KB, the size of a pod."""

from typing import Any

from floor import FLOOR

VALUE_BYTES = 12_000


def add_large_value_rows(bench: Any) -> None:
    if not bench.wanted("large"):
        return
    sizes = {"keys": max(600, bench.settings.keys // 5), "value": VALUE_BYTES}
    with bench.servers(has_floor=True, arguments=[f"--quota-backend-bytes={8 << 30}"]) as servers:
        for server in servers.values():
            bench.client(server.start(), "fill", in_flight=2, **sizes)
        bench.add_rate_and_cpu("list of 500 values of 12 KB, 8 in flight", bench.calls(servers, "list", 8, **sizes),
                               3, 0.2)
        keeper = servers["keeper"] = bench.server(FLOOR, arguments=["--keeps-values"])
        bench.client(keeper.start(), "fill", in_flight=2, **sizes)
        found = bench.calls(servers, "put", 64, writes=True, connections=8, **sizes)
        bench.add_rate_and_cpu("put of 12 KB, 64 in flight on 8 connections", found, 3, 0.25)
        for figure, suffix, unit in (("rate", "", "/s"), ("cpu_us", ": CPU", "µs")):
            bench.add("the same, with a floor that keeps the values" + suffix,
                      found[figure] | {FLOOR: found[figure]["keeper"]}, unit)
    with bench.servers(arguments=[f"--quota-backend-bytes={8 << 30}"]) as servers:
        servers[bench.sides[0]].arguments.append(f"--value-cache-bytes={sizes['keys'] * VALUE_BYTES // 10}")
        for server in servers.values():
            bench.client(server.start(), "fill", in_flight=2, **sizes)
        for what, workload, in_flight, connections in (("range", "range", 1, 1), ("range", "range", 64, 8),
                                                       ("list of 500", "list", 8, 1), ("put", "put", 64, 8)):
            found = bench.calls(servers, workload, in_flight, writes=workload == "put", connections=connections,
                                **sizes)
            bench.add_rate_and_cpu(f"12 KB, nine tenths on disk: {what}, {in_flight} in flight", found, 1, 1)
