"""The benchmark's rows for logins, with simple tokens and the default bcrypt cost."""

import shutil
from typing import Any

from servers import etcdctl


def add_login_rows(bench: Any) -> None:
    if not bench.wanted("login"):
        return
    # With one login at a time and nothing remembered, each costs a whole password check.
    for name, in_flight, flags in (("login, one user, 64 in flight", 64, []),
                                   ("login, each password checked, 1 in flight", 1, ["--limits=password_cache_ms=0"])):
        servers = {side: bench.server(side, arguments=flags if side == "ours" else []) for side in bench.binaries}
        try:
            for server in servers.values():
                server.arguments += ["--bcrypt-cost=4"] if bench.settings.smoke else []
                server.start()
                for command in ("user add root:bench", "auth enable"):
                    status, _, error = etcdctl(server.endpoint, *command.split())
                    if status != 0:
                        raise SystemExit(f"bench: {command}: {error}")
            found = bench.calls(servers, "login", in_flight)
            bench.add(name, found["rate"], "/s")
            bench.add(name + ": CPU", found["cpu_us"], "µs")
        finally:
            for server in servers.values():
                server.kill()
                shutil.rmtree(server.directory, ignore_errors=True)
