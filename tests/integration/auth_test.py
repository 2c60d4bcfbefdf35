"""Users and tokens with real processes: each flag, restarts, and JWTs that etcd accepts and issues."""

import base64
import hmac
import json
import subprocess
import time
import unittest
import urllib.error
import urllib.request
from pathlib import Path

from tests.integration.authority import Authority
from tests.integration.http_client import HttpClient
from tests.integration.servers import HOST, Cluster, Server, etcdctl, free_ports
from tests.leftovers import temporary_directory
from tests.options import ETCD, METASTORE

CHEAP = "--bcrypt-cost=4"
PASSWORD = "correct hörse"
INVALID = "etcdserver: invalid auth token"


def post(server, path, token="", **fields):
    request = urllib.request.Request(f"http://{server.endpoint}/v3/{path}", json.dumps(fields).encode(),
                                     {"Authorization": token} if token else {})
    try:
        with urllib.request.urlopen(request, timeout=30) as answer:
            return json.load(answer)
    except urllib.error.HTTPError as refusal:
        with refusal:
            return json.load(refusal)


def enable(server):
    for answer in (post(server, "auth/user/add", name="root", password=PASSWORD),
                   post(server, "auth/user/grant", user="root", role="root"), post(server, "auth/enable")):
        assert "error" not in answer, answer


def log_in(server):
    answer = post(server, "auth/authenticate", name="root", password=PASSWORD)
    return answer.get("token") or answer["error"]


def put(server, token):
    """The error, if there is one."""
    return post(server, "kv/put", token, key="aw==").get("error")


def encoded(data):
    return base64.urlsafe_b64encode(data).decode().rstrip("=")


def decoded(text):
    return base64.urlsafe_b64decode(text + "==")


def stored(server):
    """The beginning of each of its files, its log lines included."""
    found = b""
    for path in filter(Path.is_file, Path(server.directory).rglob("*")):
        with path.open("rb") as file:
            found += file.read(1 << 20)
    return found


class Auth(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(temporary_directory(prefix="metastore-auth-")))
        self.ca = Authority(self.folder)
        (self.folder / "secret").write_bytes(b"\xff\xfe\0 any bytes\n")

    def serve(self, *flags):
        server = self.enterContext(Server(METASTORE, [CHEAP, *flags]))
        enable(server)
        return server

    def key(self, name):
        """Makes NAME and NAME.pub, for an algorithm or a curve."""
        if not (self.folder / name).exists():
            kind = ["EC", "-pkeyopt", f"ec_paramgen_curve:{name}"] if name.startswith("P-") else [name]
            self.ca.openssl("genpkey", "-algorithm", *kind, "-out", name)
            self.ca.openssl("pkey", "-in", name, "-pubout", "-out", name + ".pub")
        return self.folder / name

    def test_a_token_holds_on_all_members_and_users_survive_a_crash(self):
        with Cluster(METASTORE, arguments=["--bcrypt-cost=5", "--log-level=debug"]) as cluster:
            enable(cluster.members[0])
            token = log_in(cluster.members[1])
            self.assertRegex(token, r"^[a-zA-Z]{16}\.\d+$")
            for member in cluster.members:
                self.assertIsNone(put(member, token))
                self.assertEqual(INVALID, put(member, "x" + token))
            for member in cluster.members:
                member.kill()
                files = stored(member)
                self.assertIn(base64.b64encode(b"$2a$05"), files)
                self.assertNotIn(PASSWORD.encode(), files)
                self.assertNotIn(token[:16].encode(), files)
            cluster.__enter__()
            for member in cluster.members:
                self.assertEqual("etcdserver: user name is empty", put(member, ""))
                self.assertIsNone(put(member, log_in(member)))

    def test_an_unused_token_expires(self):
        server = self.serve("--auth-token-ttl=1")
        token = log_in(server)
        self.assertIn(".", token)
        time.sleep(1.1)
        self.assertEqual(INVALID, put(server, token))

    def test_a_common_name_is_a_user_only_with_client_cert_auth(self):
        for name in ("server", "root", "stranger"):
            self.ca.issue(name)
        for is_on, errors in ((True, ("", "permission denied")), (False, ("user name is empty",) * 2)):
            *ports, port = free_ports(3)
            url = f"https://{HOST}:{port}"
            flags = [CHEAP, f"--listen-client-urls=http://{HOST}:{ports[0]},{url}", f"--client-cert-auth={is_on}",
                     f"--trusted-ca-file={self.ca.path('ca.pem')}", *self.ca.flags("server")]
            with Server(METASTORE, flags, ports=ports) as server:
                enable(server)
                for name, error in zip(("root", "stranger"), errors, strict=True):
                    status, _, err = etcdctl(url, *self.ca.client_flags(name), "put", "k", "v")
                    self.assertEqual((bool(error), True), (status != 0, error in err), err)
                as_root = [*self.ca.client_flags("stranger"), f"--user=root:{PASSWORD}"]
                self.assertEqual(0, etcdctl(url, *as_root, "put", "k", "v")[0])

    def test_etcd_and_metastore_accept_each_others_jwts(self):
        for bits, curve in ((256, "P-256"), (384, "P-384"), (512, "P-521")):
            for family, key in (("HS", "secret"), ("RS", "RSA"), ("PS", "RSA"), ("ES", curve)):
                flags = [CHEAP, f"--auth-token=jwt,sign-method={family}{bits},priv-key={self.key(key)}",
                         "--heartbeat-interval=10", "--election-timeout=100"]
                with self.subTest(flags[1]), Server(METASTORE, flags) as ours, Server(ETCD, flags) as theirs:
                    enable(ours)
                    enable(theirs)
                    self.assertIsNone(put(ours, log_in(theirs)))
                    self.assertIsNone(put(theirs, log_in(ours)))
                    head, _, signature = log_in(ours).split(".")
                    forged = encoded(b'{"username":"root","revision":3}')
                    self.assertEqual(INVALID, put(ours, f"{head}.{forged}.{signature}"))

    def test_a_public_key_verifies_and_does_not_sign(self):
        key = self.key("ED25519")
        token = log_in(self.serve(f"--auth-token=jwt,sign-method=EdDSA,priv-key={key},pub-key={key}.pub,ttl=100h"))
        text, signature = token.rsplit(".", 1)
        self.assertAlmostEqual(time.time() + 360_000, json.loads(decoded(text.split(".")[1]))["exp"], delta=3600)
        (self.folder / "text").write_text(text)
        (self.folder / "signature").write_bytes(decoded(signature))
        self.ca.openssl("pkeyutl", "-verify", "-rawin", "-inkey", key, "-in", "text", "-sigfile", "signature")
        public = Path(f"{key}.pub")
        public.write_text(public.read_text(), encoding="utf-16", newline="\r\n")
        verifier = self.serve(f"--auth-token=jwt,sign-method=EdDSA,pub-key={public}")
        self.assertIsNone(put(verifier, token))
        self.assertIn("verify-only", log_in(verifier))

    def test_a_new_password_ends_the_watches_and_the_management_of_a_jwt(self):
        server = self.serve(f"--auth-token=jwt,sign-method=HS256,priv-key={self.key('secret')}")
        token = log_in(server)
        watch = HttpClient(self, server.endpoint, {"Authorization": token}).open(
            "POST", "/v3/watch", {"create_request": {"key": "aw=="}})
        self.assertIn(b"created", watch.readline())
        self.assertNotIn("error", post(server, "auth/role/add", token, name="first"))
        self.assertIsNone(put(server, log_in(server)))
        self.assertIn(b"events", watch.readline())
        self.assertNotIn("error", post(server, "auth/user/changepw", token, name="root", password=PASSWORD))
        self.assertEqual(INVALID, post(server, "auth/role/add", token, name="second")["error"])
        self.assertIsNone(put(server, log_in(server)))
        self.assertEqual("etcdserver: server stopped", json.loads(watch.read())["error"]["message"])
        self.assertIn("ended a watch", server.log())

    def test_the_claims_of_a_jwt_are_checked(self):
        server = self.serve(f"--auth-token=jwt,sign-method=HS256,priv-key={self.key('secret')}")

        def put_with(alg="HS256", **claims):
            parts = {"alg": alg}, {"username": "root", "revision": 3, **claims}
            text = ".".join(encoded(json.dumps(part).encode()) for part in parts)
            signature = hmac.digest(self.key("secret").read_bytes(), text.encode(), "sha256")
            return put(server, f"{text}.{encoded(signature)}")

        self.assertIsNone(put_with())
        self.assertEqual("etcdserver: revision of auth store is old", put_with(revision=2))
        for wrong in ({"alg": "none"}, {"exp": 1}, {"exp": "never"}, {"nbf": 1e30}, {"username": 1}):
            self.assertEqual(INVALID, put_with(**wrong), wrong)

    def test_wrong_token_options_are_refused(self):
        key = self.key("P-256")
        for value, sentence in (
                ("opaque", "'simple' or 'jwt'"), ("jwt,ttl", "NAME=VALUE"), ("jwt,ttl=1m,ttl=2m", "twice"),
                ("jwt,ttl=soon", "duration"), ("jwt,sign-method=none", "signature method"),
                ("jwt,sign-method=RS256", "missing key"), (f"jwt,sign-method=ES384,priv-key={key}", "does not fit"),
                (f"jwt,sign-method=ES256,priv-key={self.folder}", f"cannot read {self.folder}: Is a directory"),
                (f"jwt,sign-method=ES256,priv-key={key}.pub", "no private key"),
                (f"jwt,sign-method=ES256,priv-key={key},pub-key={self.ca.path('ca.pem')}", "don't match")):
            command = Server(METASTORE, [f"--auth-token={value}"], directory=self.folder).command()
            done = subprocess.run(command, capture_output=True, text=True, timeout=30)
            self.assertEqual((1, True), (done.returncode, sentence in done.stderr), done.stderr)
