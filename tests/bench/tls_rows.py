"""The benchmark's rows for calls over TLS. Both servers have the same certificate, and choose cipher and version."""

import os
import subprocess
from typing import Any

from tests.integration.servers import HOST, free_ports


def add_tls_rows(bench: Any) -> None:
    if not bench.wanted("tls"):
        return
    certificate, key = (os.path.join(bench.scratch, name) for name in ("tls.pem", "tls.key"))
    subprocess.run(["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-keyout", key, "-out", certificate,
                    "-subj", "/CN=bench", "-days", "2"], check=True, capture_output=True)
    for is_apart in (True, False) if all(map(bench.has_http_port, bench.sides)) else (False,):
        with bench.servers(has_floor=True) as servers:
            for server in servers.values():
                encrypted = f"https://{HOST}:{free_ports(1)[0]}"
                bench.listen_with_tls(server, encrypted, is_apart)
                server.arguments += [f"--cert-file={certificate}", f"--key-file={key}"]
                bench.encrypted[server] = encrypted
            ready = bench.filled(servers)
            for workload, what in (("put", "put"), ("range", "linearizable range")):
                bench.add_rate_and_cpu(f"{what} over TLS, HTTP on {'another' if is_apart else 'the same'} port",
                                       bench.calls(ready, workload, 64, writes=workload == "put"),
                                       *((5, 0.08) if is_apart else (None, None)))
