"""usage: lock.py COMMAND... runs the command while it holds the lock "job"."""

import subprocess
import sys

from store import call, encode, session

if len(sys.argv) < 2:
    sys.exit(__doc__)
with session() as (lease, ended):
    call("lock/lock", {"name": encode("job"), "lease": lease})
    with subprocess.Popen(sys.argv[1:]) as job:
        while job.poll() is None:
            if ended.wait(0.1):
                job.kill()
                sys.exit("the lease is lost")
sys.exit(job.returncode)
