"""The benchmark's rows for logins, with simple tokens and the default bcrypt cost. Each costs a password check."""

from typing import Any

from tests.integration.servers import etcdctl


def add_login_rows(bench: Any) -> None:
    if not bench.wanted("login"):
        return
    with bench.servers() as servers:
        for side in bench.our_sides:
            servers[side].arguments.append("--limits=password_cache_ms=0")
        for server in servers.values():
            server.arguments += ["--bcrypt-cost=4"] if bench.settings.smoke else []
            server.start()
            for command in ("user add root:bench", "auth enable"):
                status, _, error = etcdctl(server.endpoint, *command.split())
                if status != 0:
                    raise SystemExit(f"bench: {command}: {error}")
        bench.add_rate_and_cpu("login, 1 in flight", bench.calls(servers, "login", 1), None, None)
