"""The benchmark's rows for values of 12 KB, the size of a pod."""

from typing import Any

from tests.bench.floor import FLOOR

VALUE_BYTES = 12_000


def add_read_rows(bench: Any, servers: dict[str, Any], name: str, sizes: dict[str, int]) -> None:
    bench.add_rate_and_cpu(f"{name}: list of 500, 8 in flight", bench.calls(servers, "list", 8, **sizes), 3, 0.2)
    if all(map(bench.has_range_stream, bench.sides)):
        found = bench.calls({side: servers[side] for side in bench.sides}, "stream_all", 1, **sizes)
        bench.add_rate_and_cpu(f"{name}: RangeStream of all {sizes['keys']}, 1 in flight", found, 2, 0.4)
    bench.add_rate_and_cpu(f"{name}: range, 64 in flight", bench.calls(servers, "range", 64, connections=8, **sizes),
                           1, 1)


def add_large_value_rows(bench: Any) -> None:
    if not bench.wanted("large"):
        return
    sizes = {"keys": max(600, bench.settings.keys // 5), "value": VALUE_BYTES}
    with bench.servers(has_floor=True, arguments=[f"--quota-backend-bytes={8 << 30}"]) as servers:
        ready = bench.filled(servers, in_flight=2, **sizes)
        add_read_rows(bench, ready, "12 KB", sizes)
        servers["keeper"] = bench.server(FLOOR, arguments=["--keeps-values"])
        ready |= bench.filled({"keeper": servers["keeper"]}, in_flight=2, **sizes)
        found = bench.calls(ready, "put", 64, writes=True, connections=8, **sizes)
        bench.add_rate_and_cpu("put of 12 KB, 64 in flight on 8 connections", found, 3, 0.25)
        for figure, suffix, unit in (("rate", "", "/s"), ("cpu_us", ": CPU", "µs")):
            bench.add("the same, with a floor that keeps the values" + suffix,
                      found[figure] | {FLOOR: found[figure]["keeper"]}, unit)
    with bench.servers(arguments=[f"--quota-backend-bytes={8 << 30}"]) as servers:
        for side in bench.our_sides:
            servers[side].arguments.append(f"--value-cache-bytes={1 << 30}")
        add_read_rows(bench, bench.filled(servers, in_flight=2, **sizes), "12 KB, all cached", sizes)
