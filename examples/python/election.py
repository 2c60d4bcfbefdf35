"""usage: election.py NAME waits until it is elected, and leads until it is stopped."""

import sys

from store import call, encode, session

if len(sys.argv) != 2:
    sys.exit(__doc__)
with session() as (lease, ended):
    call("election/campaign", {"name": encode("leader"), "lease": lease, "value": encode(sys.argv[1])})
    print(sys.argv[1], "leads", flush=True)
    ended.wait()
    sys.exit("the lease is lost")
