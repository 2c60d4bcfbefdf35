"""etcd's API by gRPC and by JSON, behind one interface. Requests and responses are dicts in the JSON gateway's
spelling. An error is a dict with `code` and `message`."""

import http.client
import json
import queue
import sys
import sysconfig
import unittest

from tests import ROOT

# ./dev installs the modules there. Without it, those of this Python serve.
sys.path.insert(1, sysconfig.get_path("platlib", "venv", {"platbase": ROOT / "build/grpc"}))
try:
    import grpc
    from google.protobuf import descriptor_pb2, json_format, message_factory
except ModuleNotFoundError as missing:
    raise unittest.SkipTest(f"it needs the Python module {missing.name}") from missing

SECONDS = 120
PATHS = {"Range": "kv/range", "Put": "kv/put", "DeleteRange": "kv/deleterange", "Txn": "kv/txn",
         "Compact": "kv/compaction", "Watch": "watch", "LeaseGrant": "lease/grant", "LeaseRevoke": "lease/revoke",
         "LeaseKeepAlive": "lease/keepalive", "LeaseTimeToLive": "lease/timetolive", "LeaseLeases": "lease/leases",
         "Alarm": "maintenance/alarm", "HashKV": "maintenance/hashkv"}


def methods_of(descriptor_set):
    """Maps each method's name to its path and the classes of its messages. `descriptor_set` is a file from protoc."""
    with open(descriptor_set, "rb") as file:
        protos = descriptor_pb2.FileDescriptorSet.FromString(file.read()).file
    classes = message_factory.GetMessages(protos)
    return {method.name: (f"/{proto.package}.{service.name}/{method.name}", classes[method.input_type[1:]],
                          classes[method.output_type[1:]])
            for proto in protos for service in proto.service for method in service.method}


def error_of(failure):
    return {"code": failure.code().value[0], "message": failure.details()}


class Grpc:
    def __init__(self, endpoint, methods):
        self.channel = grpc.insecure_channel(endpoint, options=[("grpc.enable_http_proxy", 0)])
        self.methods = methods

    def codec(self, method):
        path, request, response = self.methods[method]
        return (path, lambda fields: json_format.ParseDict(fields, request()).SerializeToString(),
                lambda data: json_format.MessageToDict(response.FromString(data), preserving_proto_field_name=True))

    def call(self, method, request):
        try:
            return self.channel.unary_unary(*self.codec(method))(request, timeout=SECONDS)
        except grpc.RpcError as failure:
            return error_of(failure)

    def open(self, method, request):
        return GrpcStream(self.channel.stream_stream(*self.codec(method)), request)

    def close(self):
        self.channel.close()


class GrpcStream:
    def __init__(self, begin, request):
        self.requests = queue.SimpleQueue()
        self.send(request)
        self.responses = begin(iter(self.requests.get, None), timeout=SECONDS)

    def send(self, request):
        self.requests.put(request)

    def end_requests(self):
        self.requests.put(None)

    def read(self):
        """The next response; None at the end."""
        try:
            return next(self.responses, None)
        except grpc.RpcError as failure:
            return error_of(failure)

    def close(self):
        self.end_requests()
        self.responses.cancel()


def post(connection, method, request):
    connection.request("POST", "/v3/" + PATHS[method], json.dumps(request).encode())
    return connection.getresponse()


class Json:
    def __init__(self, endpoint):
        self.endpoint = endpoint
        self.connection = http.client.HTTPConnection(endpoint, timeout=SECONDS)

    def call(self, method, request):
        response = post(self.connection, method, request)
        return json.load(response) | ({} if response.status == 200 else {"HTTP status": response.status})

    def open(self, method, request):
        return JsonStream(self.endpoint, method, request)

    def close(self):
        self.connection.close()


class JsonStream:
    """It has one request, since etcd reads no more of an HTTP/1.1 body once it answers."""

    def __init__(self, endpoint, method, request):
        self.connection = http.client.HTTPConnection(endpoint, timeout=SECONDS)
        self.response = post(self.connection, method, request)

    def end_requests(self):
        """They have ended with the body."""

    def read(self):
        line = self.response.readline()
        if not line:
            return None
        message = json.loads(line)
        return message["error"] if "error" in message else message["result"]

    def close(self):
        self.response.close()
        self.connection.close()
