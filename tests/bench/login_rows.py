"""The benchmark's rows for logins, with simple tokens and the default bcrypt cost. Each costs a password check."""

from typing import Any

from tests.bench.failures import Failed, attempt_each
from tests.integration.servers import Server, etcdctl


def add_login_rows(bench: Any) -> None:
    if not bench.wanted("login"):
        return

    def start(server: Server) -> Server:
        server.arguments += ["--bcrypt-cost=4"] if bench.settings.smoke else []
        server.start()
        for command in ("user add root:bench", "auth enable"):
            status, _, error = etcdctl(server.endpoint, *command.split())
            if status != 0:
                raise Failed(f"{command}: {error}")
        return server
    with bench.servers() as servers:
        for side in bench.our_sides:
            servers[side].arguments.append("--limits=password_cache_ms=0")
        bench.add_rate_and_cpu("login, 1 in flight", bench.calls(attempt_each(servers, start), "login", 1), None, None)
