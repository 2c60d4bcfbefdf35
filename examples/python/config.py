"""Prints the key "config", and again whenever it changes."""

from store import call, encode, value, wait_for_change

key = {"key": encode("config")}
while True:
    read = call("kv/range", key)
    print("config:", value(read["kvs"][0]) if "kvs" in read else "(none)", flush=True)
    wait_for_change(key, read)
