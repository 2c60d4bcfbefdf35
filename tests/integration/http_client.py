"""A client of the JSON gateway and the key API, for tests. Each request has a connection of its own."""

import base64
import http.client
import json


def b64(text):
    return base64.b64encode(text.encode() if isinstance(text, str) else text).decode()


class HttpClient:
    def __init__(self, test, endpoint, headers=None):
        self.test = test
        self.endpoint = endpoint
        self.headers = headers or {}

    def send(self, method, path, body=None, headers=None):
        """Returns the connection without waiting for the response."""
        connection = http.client.HTTPConnection(self.endpoint, timeout=60)
        self.test.addCleanup(connection.close)
        connection.request(method, path, json.dumps(body) if isinstance(body, dict) else body,
                           self.headers | (headers or {}))
        return connection

    def open(self, *request):
        return self.send(*request).getresponse()

    def request(self, *request):
        """Returns status, body and headers."""
        connection = self.send(*request)
        response = connection.getresponse()
        body = response.read()
        connection.close()
        return response.status, body, response.headers

    def attempt(self, route, body, headers=None):
        status, answer, _ = self.request("POST", "/v3/" + route, body, headers)
        return status, json.loads(answer)

    def call(self, route, **fields):
        status, answer = self.attempt(route, fields)
        self.test.assertEqual(status, 200, answer)
        return answer

    def put_all(self, keys, value=""):
        """Writes the keys in one revision, and returns it."""
        puts = [{"request_put": {"key": b64(key), "value": b64(value)}} for key in keys]
        return int(self.call("kv/txn", success=puts)["header"]["revision"])

    def keys(self, prefix):
        lines = self.request("GET", f"/keys/{prefix}?prefix")[1].splitlines()
        return [base64.b64decode(json.loads(line)["key"]).decode() for line in lines]

    def enable_auth(self, folder):
        """Lets the user ann, whose password is "pass:word", use the keys in `folder`. Returns her token as a header."""
        for name in ["root", "ann"]:
            self.call("auth/user/add", name=name, password="pass:word")
            self.call("auth/role/add", name=name)
            self.call("auth/user/grant", user=name, role=name)
        self.call("auth/role/grant", name="ann",
                  perm={"permType": "READWRITE", "key": b64(folder), "range_end": b64(folder[:-1] + "0")})
        self.call("auth/enable")
        return {"Authorization": self.call("auth/authenticate", name="ann", password="pass:word")["token"]}
