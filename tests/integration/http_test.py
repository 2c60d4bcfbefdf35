"""The JSON gateway and the key API of real members."""

import base64
import hashlib
import http.client
import json
import os
import socket
import subprocess
import unittest

from tests.integration.authority import Authority
from tests.integration.http_client import HttpClient, b64
from tests.integration.servers import HOST, Cluster, Server, etcdctl, free_ports
from tests.leftovers import temporary_directory
from tests.options import METASTORE
from tests.waiting import wait_until


def next_event(stream):
    fields = {}
    while line := stream.readline().decode().rstrip("\n"):
        name, fields[name] = line.split(": ", 1)
    return fields


class WithMember(unittest.TestCase):
    def setUp(self):
        self.server = self.enterContext(Server(METASTORE, ["--engine=memory", "--bcrypt-cost=4"]))
        self.http = HttpClient(self, self.server.endpoint)

    def status(self, *request):
        return self.http.request(*request)[0]

    def raw(self, request):
        """Returns the socket as a file behind the response's headers, and those."""
        connection = self.enterContext(socket.create_connection((HOST, self.server.client_port), timeout=60))
        stream = self.enterContext(connection.makefile("rwb"))
        stream.write(request.encode())
        stream.flush()
        stream.readline()
        return stream, http.client.parse_headers(stream)


class Gateway(WithMember):
    def test_fields_have_the_spelling_of_etcd(self):
        self.assertEqual(self.http.call("lease/grant", TTL=600.0, ID="-9223372036854775808")["ID"], str(-2**63))
        self.http.call("kv/put", key="-_8", value=b64("v"), lease=-2**63, unknown={"a": [1]})
        answer = self.http.call("kv/range", key="AA==", rangeEnd="AA==", sort_order="DESCEND")
        self.assertEqual(list(answer.pop("header")), ["cluster_id", "member_id", "revision", "raft_term"])
        self.assertEqual(answer, {"count": "1", "kvs": [{"key": "+/8=", "create_revision": "2", "mod_revision": "2",
                                                         "version": "1", "value": "dg==", "lease": str(-2**63)}]})
        self.assertIsInstance(self.http.call("maintenance/hashkv")["hash"], int)
        self.assertEqual(self.http.call("maintenance/defragment"), {})
        self.assertEqual(self.status("POST", "/v3beta/cluster/member/list"), 200)
        self.assertEqual(self.status("POST", "/v3/kv/range", b'\xef\xbb\xbf{\r\n\t"key": "YQ=="\r\n}\r\n'), 200)

    def test_errors_have_status_code_and_message(self):
        for route, body, status, code, message in [
            ("kv/put", {}, 400, 3, "etcdserver: key is not provided"),
            ("lease/revoke", {"ID": 5}, 404, 5, "etcdserver: requested lease not found"),
            ("kv/put", '{"key":"a!"}', 400, 3, 'proto: (line 1:8): invalid value for bytes field key: "a!"'),
            ("kv/put", {"key": b64("x" * 1_600_000)}, 400, 3, "etcdserver: request is too large"),
            ("kv/put", {"key": b64("x" * 2**21)}, 429, 8,
             "grpc: received message larger than max (2097157 vs. 2097152)"),
            ("kv/nothing", {}, 404, 5, "Not Found"),
        ]:
            self.assertEqual(self.http.attempt(route, body),
                             (status, {"error": message, "code": code, "message": message}))
        self.assertEqual(self.status("GET", "/v3/kv/range"), 501)
        self.assertEqual(self.http.attempt("watch", "{")[1]["error"]["message"], "unexpected EOF")

    def test_a_stream_has_one_message_a_chunk_and_ends_with_its_error(self):
        body = '{"create_request":{"key":"YQ=="}} {"create_request":{"key":"Yg=="}}'
        stream, _ = self.raw(f"POST /v3/watch HTTP/1.1\r\nHost: x\r\nContent-Length: {len(body)}\r\n\r\n{body}")

        def chunk():
            return json.loads(stream.read(int(stream.readline(), 16) + 2))

        self.assertTrue(chunk()["result"]["created"] and chunk()["result"]["created"])
        self.http.put_all("b", "x" * 500_000)
        self.assertEqual(chunk()["result"]["events"][0]["kv"]["value"], b64("x" * 500_000))
        self.assertEqual(self.server.terminate(), 0)
        stopped = "etcdserver: server stopped"
        self.assertEqual(chunk()["error"], {"error": stopped, "message": stopped, "code": 14, "grpc_code": 14,
                                            "http_code": 503, "http_status": "Service Unavailable"})

    def test_every_keep_alive_of_a_body_is_answered(self):
        self.http.call("lease/grant", TTL=600, ID=7)
        lines = self.http.request("POST", "/v3/lease/keepalive", '{"ID":7}' * 300)[1].splitlines()
        self.assertEqual([json.loads(line)["result"]["TTL"] for line in lines], ["600"] * 300)

    def test_a_snapshot_arrives_whole(self):
        self.http.put_all("ab", "x" * 700_000)
        lines = self.http.request("POST", "/v3/maintenance/snapshot")[1].splitlines()
        data = b"".join(base64.b64decode(json.loads(line)["result"]["blob"]) for line in lines)
        self.assertGreater(len(data), 1_400_000)
        self.assertEqual(hashlib.sha256(data[:-32]).digest(), data[-32:])

    def test_a_web_socket_carries_requests_and_responses_in_turn(self):
        # The key and its answer are the example of RFC 6455, 1.3.
        stream, headers = self.raw("GET /v3/watch HTTP/1.1\r\nHost: x\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n"
                                   "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\nSec-WebSocket-Version: 13\r\n\r\n")
        self.assertEqual(headers["Sec-WebSocket-Accept"], "s3pPLMBiTxaQ9kYGzzhZRbK+xOo=")

        def exchange(*frames):
            for first, payload in frames:
                stream.write(bytes([first, 0x80 | len(payload), 0, 1, 2, 3,
                                    *(byte ^ i % 4 for i, byte in enumerate(payload))]))
            stream.flush()
            first, size = stream.read(2)
            return first, stream.read(int.from_bytes(stream.read({126: 2, 127: 8}[size])) if size > 125 else size)

        self.assertEqual(exchange((0x01, b'{"create_request":'), (0x89, b"ping")), (0x8a, b"ping"))
        self.assertTrue(json.loads(exchange((0x80, b'{"key":"YQ=="}}'))[1])["result"]["created"])
        self.http.put_all("a", "x" * 70_000)
        self.assertEqual(len(json.loads(exchange()[1])["result"]["events"]), 1)
        self.assertTrue(json.loads(exchange((0x81, b'{"cancel_request":{}}'))[1])["result"]["canceled"])

        # The size of a large revision's frame is computed before its text exists.
        self.assertEqual(0, etcdctl(self.server.endpoint, "lease", "grant", "600")[0])
        lease = etcdctl(self.server.endpoint, "lease", "list")[1].split()[-1]
        self.assertEqual(0, etcdctl(self.server.endpoint, "put", "b/leased", "", f"--lease={lease}")[0])
        sizes = [1, 2, 126, 127, 128, 129, 16_383, 16_384, 16_385, *[1_000_000] * 5]
        for number, size in enumerate(sizes):
            self.http.put_all([f"b/{number}"], "x" * size)
        exchange((0x81, b'{"create_request":{"key":"Yg==","range_end":"Yw==","prev_kv":true}}'))
        self.assertEqual(0, etcdctl(self.server.endpoint, "del", "--prefix", "b")[0])
        first, text = exchange()
        self.assertEqual((first, len(json.loads(text)["result"]["events"])), (0x81, len(sizes) + 1))
        self.assertEqual(exchange((0x88, b"")), (0x88, b"\x03\xe8"))
        self.assertEqual(stream.read(), b"")


class Keys(WithMember):
    def test_a_value_is_written_read_and_deleted(self):
        path, value = "/keys//a%20b+%00%ff%3F", bytes(range(256))
        self.assertEqual(self.status("PUT", path, value), 204)
        self.assertEqual(self.http.call("kv/range", key=b64(b"/a b+\0\xff?"))["kvs"][0]["value"], b64(value))
        status, body, headers = self.http.request("GET", path)
        self.assertEqual((status, body, headers["ETag"]), (200, value, '"2"'))
        self.assertEqual(self.http.request("HEAD", path)[2]["Content-Length"], "256")
        self.assertEqual([self.status(method, path) for method in ["DELETE", "DELETE", "GET"]], [200, 404, 404])
        self.assertEqual(self.http.request("GET", path + "?revision=2")[1], value)

    def test_preconditions_compare_revisions(self):
        for method, header, tag, status in [
            ("PUT", "If-Match", "*", 412), ("PUT", "If-None-Match", "*", 204), ("PUT", "If-None-Match", "*", 412),
            ("PUT", "If-Match", '"2"', 204), ("PUT", "If-Match", '"2"', 412), ("PUT", "If-Match", "", 400),
            ("GET", "If-None-Match", '"3"', 304), ("GET", "If-None-Match", '"2"', 200), ("GET", "If-Match", "2", 412),
            ("DELETE", "If-Match", '"2", "3"', 400), ("DELETE", "If-Match", "2", 412), ("DELETE", "If-Match", "3", 200),
        ]:
            self.assertEqual(self.status(method, "/keys/a", "", {header: tag}), status, (method, header, tag))

    def test_a_prefix_is_listed_and_deleted(self):
        self.http.put_all(["a", "a/1", "a/2", "a0"], "v")
        _, body, headers = self.http.request("GET", "/keys/a/?prefix&limit=1&keys_only")
        self.assertEqual(body, b'{"key":"YS8x","create_revision":"2","mod_revision":"2","version":"1"}\n')
        self.assertEqual(headers["Metastore-Revision"], "2")
        self.assertEqual(self.http.request("DELETE", "/keys/a/?prefix=true")[1], b'{"deleted":"2"}\n')
        self.assertEqual((self.http.keys(""), self.http.keys("a/"), self.http.keys("%ff")), (["a", "a0"], [], []))

    def test_mistakes_are_refused_with_their_reason(self):
        for method, target, status, reason in [
            ("DELETE", "", 400, "key is not provided"), ("DELETE", "a?prefx", 400, 'unexpected parameter "prefx"'),
            ("DELETE", "a?prefix=0", 400, "true or false"), ("GET", "a?revision=-1", 400, "decimal number"),
            ("GET", "100%", 400, "%25"), ("POST", "a", 405, "PUT"), ("PUT", "a?lease=9", 404, "lease not found"),
        ]:
            got, body, _ = self.http.request(method, "/keys/" + target)
            self.assertEqual(got, status, body)
            self.assertIn(reason, json.loads(body)["message"])

    def test_a_watch_gets_a_revision_that_is_too_large_to_convert_at_once(self):
        # The limit of 4 MiB falls between the head of the ninth event and its value.
        value = "v" * 524_240
        for number in range(9):
            self.http.put_all([f"large/{number}"], value)
        keys = {"key": b64("large/"), "range_end": b64("large0")}
        stream = self.http.open("POST", "/v3/watch", json.dumps({"create_request": {**keys, "prev_kv": True}}))
        stream.readline()
        self.http.request("POST", "/v3/kv/deleterange", json.dumps(keys))
        events = json.loads(stream.readline())["result"]["events"]
        self.assertEqual([True] * 9, [event["prev_kv"]["value"] == b64(value) for event in events])

    def test_a_watch_resumes_behind_every_id(self):
        stream = self.http.open("GET", "/keys/?prefix&watch")
        self.http.put_all("abc")
        self.status("DELETE", "/keys/b")
        events = [next_event(stream) for _ in range(5)]
        self.assertEqual([(event.get("event"), event["id"]) for event in events],
                         [(None, "1"), ("put", "2.1"), ("put", "2.2"), ("put", "2"), ("delete", "3")])
        for at, event in enumerate(events):
            resumed = self.http.open("GET", "/keys/?prefix&watch&revision=1", None, {"Last-Event-ID": event["id"]})
            self.assertEqual([next_event(resumed) for _ in events[at:]], [{"id": event["id"]}, *events[at + 1:]])
        self.http.call("kv/compaction", revision=3)
        self.assertEqual(self.status("GET", "/keys/a?watch&revision=2"), 410)

    def test_tokens_and_passwords_have_the_rights_of_their_user(self):
        password = {"Authorization": "Basic " + b64("ann:pass:word")}
        self.assertEqual(self.status("PUT", "/keys/other", "", password), 204)
        token = self.http.enable_auth("ann/")
        bearer = {"Authorization": "Bearer " + token["Authorization"]}
        wrong = {"Authorization": "Basic " + b64("ann:pass")}
        for method, query, status in [("PUT", "", 204), ("GET", "", 200), ("GET", "?prefix", 200),
                                      ("GET", "?watch", 200), ("DELETE", "?prefix", 200)]:
            for key, headers, expected in [
                ("ann/a", password, status), ("ann/a", token, status), ("ann/a", bearer, status), ("ann/a", {}, 401),
                ("ann/a", wrong, 401), ("ann/a", {"Authorization": "x"}, 401), ("other", password, 403),
            ]:
                response = self.http.open(method, f"/keys/{key}{query}", None, headers)
                self.assertEqual(response.status, expected, (method, key, query, headers))
        self.assertEqual([self.http.attempt("kv/range", {"key": b64(key)}, headers)[0] for key, headers in
                          [("ann/a", token), ("other", token), ("ann/a", password)]], [200, 403, 401])
        before = self.http.attempt("maintenance/status", {}, token)[1]["raftIndex"]
        for _ in range(10):
            self.assertEqual(self.status("GET", "/keys/ann/?prefix", None, password), 200)
        after = self.http.attempt("maintenance/status", {}, token)[1]["raftIndex"]
        # The member writes entries of its own now and then.
        self.assertLess(int(after) - int(before), 10)


class Memory(WithMember):
    def test_clients_that_stop_reading_hold_little_and_lose_nothing(self):
        """10,000 keys of 10 kB, as two lists and two watches."""
        keys, value = [f"k{i:05}" for i in range(10_000)], "v" * 10_000
        for at in range(0, len(keys), 25):
            last = self.http.put_all(keys[at:at + 25], value)
        before = self.server.resident("VmHWM")
        everything = {"key": b64("k"), "range_end": b64("l")}
        listed, overtaken = (self.http.open("POST", "/v3/kv/range", everything) for _ in range(2))
        lines = self.http.open("GET", "/keys/k?prefix")
        watch = self.http.open("POST", "/v3/watch", {"create_request": everything | {"start_revision": 1}})
        events = self.http.open("GET", "/keys/k?prefix&watch&revision=1")

        def watched():
            for line in watch:
                yield from (event["kv"] for event in json.loads(line)["result"].get("events", []))

        # While one is read, the later ones are not.
        for kvs in [iter(json.load(listed)["kvs"]), map(json.loads, lines), watched(),
                    (json.loads(line[6:]) for line in events if line.startswith(b"data: "))]:
            encoded = b64(value)
            for key in keys:
                kv = next(kvs)
                self.assertTrue((kv["key"], kv["value"]) == (b64(key), encoded), key)
        growth = self.server.resident("VmHWM") - before
        print(f"peak memory grew by {growth >> 20} MiB")
        self.assertLess(growth, 32 << 20)
        self.http.put_all("z")
        self.http.call("kv/compaction", revision=last + 1, physical=True)
        self.assertEqual(len(keys), len(json.load(overtaken)["kvs"]))


class Http2(WithMember):
    def curl(self, url, *options, body=b""):
        """Returns the body and the status. The response must have come by HTTP/2."""
        done = subprocess.run(["curl", "-sS", "-w", "%{stderr}%{http_version} %{http_code}", *options, url], input=body,
                              capture_output=True, timeout=60, check=True)
        version, status = done.stderr.split()
        self.assertEqual(version, b"2")
        return done.stdout, int(status)

    def plain(self, path, *options, **body):
        return self.curl(self.server.endpoint + path, "--http2-prior-knowledge", *options, **body)

    def test_answers_are_those_of_http1(self):
        value = os.urandom(1_000_000)
        self.assertEqual(self.plain("/keys/a", "-XPUT", "--data-binary", "@-", body=value), (b"", 204))
        for batch in range(10):
            self.http.put_all([f"k{batch}/{i}" for i in range(100)], "v" * 5_000)
        for path in "/keys/a", "/keys/none", "/keys/k?prefix", "/health", "/version", "/v3/kv/put", "/nothing":
            status, body, _ = self.http.request("GET", path)
            self.assertTrue(self.plain(path) == (body, status), path)
        everything = {"key": b64("k"), "range_end": b64("l")}
        self.assertTrue(json.loads(self.plain("/v3/kv/range", "-d", json.dumps(everything))[0]) ==
                        self.http.call("kv/range", **everything))
        self.assertIn(b"content-length: 1000000\r\n", self.plain("/keys/a", "-I")[0])

    def test_a_watch_is_a_stream(self):
        self.http.put_all("a", "first")
        with subprocess.Popen(["curl", "-sN", "--http2-prior-knowledge", self.server.endpoint + "/v3/watch", "-d",
                               json.dumps({"create_request": {"key": b64("a")}})], stdout=subprocess.PIPE) as curl:
            try:
                self.assertTrue(json.loads(curl.stdout.readline())["result"]["created"])
                self.http.put_all("a", "second")
                event, = json.loads(curl.stdout.readline())["result"]["events"]
                self.assertEqual(event["kv"]["value"], b64("second"))
            finally:
                curl.kill()
        wait_until(lambda: b"watch_stream_total 0" in self.plain("/metrics")[0])

    def test_a_client_with_tls_gets_http2_and_the_rights_of_its_certificate(self):
        ca = Authority(self.enterContext(temporary_directory(prefix="metastore-http-")))
        for name in "server", "ann":
            ca.issue(name)
        *ports, port = free_ports(3)
        url = f"https://{HOST}:{port}"
        server = self.enterContext(Server(METASTORE, [
            f"--listen-client-urls=http://{HOST}:{ports[0]},{url}", "--client-cert-auth", "--bcrypt-cost=4",
            f"--trusted-ca-file={ca.path('ca.pem')}", *ca.flags("server")], ports=ports))
        HttpClient(self, server.endpoint).enable_auth("app/")
        as_ann = "--cacert", ca.path("ca.pem"), "--cert", ca.path("ann.pem"), "--key", ca.path("ann.key"), "-XPUT"
        self.assertEqual([self.curl(f"{url}/keys/{key}", *as_ann)[1] for key in ("app/a", "other")], [204, 403])


class Flags(unittest.TestCase):
    def test_hosts_origins_and_the_gateway_can_be_refused(self):
        flags = [f"--host-whitelist={HOST}", "--cors=http://a.example", "--enable-grpc-gateway=false"]
        with Server(METASTORE, flags) as server:
            client = HttpClient(self, server.endpoint)
            for headers, status in [({"Origin": "http://a.example"}, 204), ({"Origin": "http://b.example"}, 403),
                                    ({"Host": "b.example"}, 421)]:
                self.assertEqual(client.request("PUT", "/keys/a", "", headers)[0], status)
            status, _, headers = client.request("OPTIONS", "/keys/a", None, {"Origin": "http://a.example"})
            self.assertEqual((status, headers["Access-Control-Allow-Origin"]), (200, "http://a.example"))
            self.assertEqual(client.request("POST", "/v3/maintenance/status")[0], 404)

    def test_a_page_reaches_keys_only_by_cors_and_the_routes_can_be_turned_off(self):
        page = {"Origin": "http://a.example"}
        for flags, headers, status in [([], page, 403), (["--cors="], page, 403), (["--cors=*"], page, 204),
                                       (["--cors=*", "--enable-grpc-gateway=false"], page, 403),
                                       (["--enable-grpc-gateway=false"], {}, 204),
                                       (["--enable-keys-routes=false"], {}, 404)]:
            with Server(METASTORE, flags) as server:
                self.assertEqual(HttpClient(self, server.endpoint).request("PUT", "/keys/a", "", headers)[0], status)

    def test_the_peer_port_tells_version_and_members(self):
        with Server(METASTORE) as server:
            peer = HttpClient(self, f"{HOST}:{server.peer_port}")
            client = HttpClient(self, server.endpoint)
            listed = client.call("cluster/member/list")
            _, body, headers = peer.request("GET", "/members")
            self.assertEqual(json.loads(body), [{"id": int(listed["members"][0]["ID"]), "name": server.name,
                                                 "peerURLs": [server.peer_url],
                                                 "clientURLs": [f"http://{server.endpoint}"]}])
            self.assertEqual(int(headers["X-Etcd-Cluster-ID"], 16), int(listed["header"]["cluster_id"]))
            self.assertIn("etcdserver", json.loads(peer.request("GET", "/version")[1]))
            self.assertEqual([peer.request(method, path)[0] for method, path in
                              [("POST", "/members"), ("GET", "/keys/a"), ("GET", "/metrics")]], [405, 404, 404])

    def test_http_and_grpc_can_have_separate_addresses(self):
        http_port, peer_port, grpc_port = free_ports(3)
        grpc = f"{HOST}:{grpc_port}"
        flags = [f"--listen-client-urls=http://{grpc}", f"--listen-client-http-urls=http://{HOST}:{http_port}"]
        with Server(METASTORE, flags, ports=[http_port, peer_port]) as server:
            self.assertEqual(etcdctl(grpc, "put", "a", "1")[0], 0)
            self.assertNotEqual(etcdctl(server.endpoint, "--command-timeout=300ms", "put", "a", "2")[0], 0)
            self.assertEqual(HttpClient(self, server.endpoint).request("GET", "/keys/a")[1], b"1")
            self.assertEqual(HttpClient(self, server.endpoint).request("GET", "/accounting/top")[0], 200)
            for path in "/keys/a", "/accounting/top":
                self.assertEqual(HttpClient(self, grpc).request("GET", path)[0], 421)

    def test_without_the_gateway_the_port_for_http_has_no_data_and_top_uses_the_port_for_grpc(self):
        ca = Authority(self.enterContext(temporary_directory(prefix="metastore-http-")))
        for name in "server", "ann":
            ca.issue(name)
        *ports, grpc_port = free_ports(3)
        grpc = f"https://{HOST}:{grpc_port}"
        server = self.enterContext(Server(METASTORE, [
            f"--listen-client-urls={grpc}", f"--listen-client-http-urls=http://{HOST}:{ports[0]}", *ca.flags("server"),
            "--client-cert-auth", f"--trusted-ca-file={ca.path('ca.pem')}", "--enable-grpc-gateway=false"],
            ports=ports))
        self.assertEqual(etcdctl(grpc, *ca.client_flags("ann"), "put", "pay/roll", "secret")[0], 0)
        plain = HttpClient(self, server.endpoint)
        for method, path, remedy in [("GET", "/keys/?prefix", b"use gRPC"), ("DELETE", "/keys/?prefix", b"use gRPC"),
                                     ("GET", "/accounting/keys", b"ask at --listen-client-urls"),
                                     ("GET", "/accounting/top", b"ask at --listen-client-urls")]:
            status, body, _ = plain.request(method, path)
            self.assertEqual((status, remedy in body), (421, True), path)
        for path in "/health", "/readyz", "/metrics", "/version":
            self.assertEqual(plain.request("GET", path)[0], 200, path)

        def top(*flags):
            return subprocess.run([METASTORE, "top", "--once", *flags], capture_output=True, text=True, check=False)

        self.assertIn("pay/", top(f"--endpoints={grpc}", *ca.client_flags("ann")).stdout)
        self.assertEqual(top(f"--endpoints={grpc}", *ca.client_flags()).returncode, 1)
        self.assertIn("ask at --listen-client-urls", top(f"--endpoints={server.endpoint}").stderr)


class ShortPaths(unittest.TestCase):
    def start(self, *flags):
        member, (other_port,) = Server(METASTORE), free_ports(1)
        member.command = lambda: [METASTORE, "--id=1", f"--cluster={member.peer_url}", f"--port={member.client_port}",
                                  f"--grpc-addr={HOST}:{other_port}", "--bcrypt-cost=4", *flags]
        return HttpClient(self, self.enterContext(member).endpoint), HttpClient(self, f"{HOST}:{other_port}")

    def test_one_segment_is_a_key_only_at_that_port(self):
        short, other = self.start()
        short.request("PUT", "/color", "blue")
        self.assertEqual(short.request("GET", "/color")[:2], (200, b"blue"))
        self.assertEqual(other.request("GET", "/color")[0], 404)
        for path in "/", "/a/b", "/console", "/health", "/%68ealth", "/v3", "/keys":
            self.assertIn(short.request("PUT", path, "v")[0], (404, 405), path)
        self.assertEqual(other.keys(""), ["color"])
        other.enable_auth("a/")
        self.assertEqual(short.request("GET", "/color")[0], 401)

    def test_that_port_serves_keys_without_the_gateway(self):
        self.assertEqual(self.start("--enable-grpc-gateway=false")[0].request("PUT", "/color", "blue")[0], 204)

    def test_they_go_with_the_routes_of_keys(self):
        self.assertEqual(self.start("--enable-keys-routes=false")[0].request("PUT", "/color", "blue")[0], 404)


class Members(unittest.TestCase):
    def test_debug_variables_show_the_state_of_raft(self):
        with Cluster(METASTORE, arguments=["--engine=memory"]) as cluster:
            leader = cluster.leader()
            pages = {member: json.loads(HttpClient(self, member.endpoint).request("GET", "/debug/vars")[1])
                     for member in cluster.members}
            ids = {page["raft.status"]["id"] for page in pages.values()}
            for member, page in pages.items():
                raft = page["raft.status"]
                self.assertEqual(raft["lead"], f"{cluster.status(leader)['leader']:x}")
                self.assertEqual((raft["raftState"], set(raft["progress"])),
                                 ("StateLeader", ids) if member is leader else ("StateFollower", set()))
                self.assertGreater(page["file_descriptor_limit"], 0)

    def test_every_member_answers_with_its_own_header(self):
        with Cluster(METASTORE, arguments=["--engine=memory"]) as cluster:
            clients = [HttpClient(self, member.endpoint) for member in cluster.members]
            clients[0].call("lease/grant", TTL=600, ID=7)
            clients[1].request("PUT", "/keys/a?lease=7", "v")
            for client in clients:
                self.assertEqual(client.request("GET", "/keys/a")[1], b"v")
                answer = client.call("lease/timetolive", ID=7, keys=True)
                self.assertEqual(answer["keys"], [b64("a")])
                own = client.call("maintenance/status")["header"]
                for name in ["cluster_id", "member_id", "revision"]:
                    self.assertEqual(answer["header"][name], own[name])
