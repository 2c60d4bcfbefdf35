"""discovery.py ADDRESS registers an address for as long as it runs. Without one, it lists those that are alive."""

import sys

from store import call, encode, session, under, value

if len(sys.argv) < 2:
    for kv in call("kv/range", under("services")).get("kvs", []):
        print(value(kv))
    sys.exit()
address = sys.argv[1]
with session() as (lease, ended):
    call("kv/put", {"key": encode("services/" + address), "value": encode(address), "lease": lease})
    print("registered", address, flush=True)
    ended.wait()
    sys.exit("the lease is lost")
