"""work_queue.py ITEM adds an item. Without one, it waits for the oldest item, removes it and prints it."""

import sys
import uuid

from store import call, encode, under, value, wait_for_change

if len(sys.argv) > 1:
    call("kv/put", {"key": encode(f"queue/{uuid.uuid4()}"), "value": encode(sys.argv[1])})
    sys.exit()
while True:
    read = call("kv/range", {**under("queue"), "sort_target": "CREATE", "sort_order": "ASCEND", "limit": 1})
    if "kvs" not in read:
        wait_for_change(under("queue"), read)
    # Several workers may read the same item, but only one deletes it.
    elif "deleted" in call("kv/deleterange", {"key": read["kvs"][0]["key"]}):
        print(value(read["kvs"][0]))
        break
