"""Arguments: URL CA CERTIFICATE KEY"""

import os
import sys

# The messages of etcd3 come from a protoc that is too old for protobuf's native code.
os.environ["PROTOCOL_BUFFERS_PYTHON_IMPLEMENTATION"] = "python"

import etcd3
import grpc

url, ca, certificate, key = sys.argv[1:]
host, port = url.removeprefix("https://").split(":")
client = etcd3.client(host, port, ca_cert=ca, cert_cert=certificate, cert_key=key, user="alice", password="secret")
events, cancel = client.watch("/key", start_revision=1)
with client.lock("job"):
    client.put("/key", "hello", lease=client.lease(3600))
print("watched", next(events).value.decode())
cancel()
print("read", client.get("/key")[0].decode())
try:
    client.put("other", "")
except grpc.RpcError as error:
    print("denied", error)
