"""A certificate authority for tests."""

import os
import subprocess
import time

from tests.integration.servers import HOST


class Authority:
    """Signs certificates. The files lie in `directory`: NAME.pem and NAME.key; its own is ca.pem."""

    def __init__(self, directory, name="ca"):
        self.directory = directory
        self.name = name
        self.openssl("req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-keyout",
                     f"{name}.key", "-out", f"{name}.pem", "-subj", f"/CN={name}", "-days", "2",
                     "-addext", "keyUsage=keyCertSign,cRLSign")

    def openssl(self, *words):
        subprocess.run(["openssl", *words], cwd=self.directory, check=True, capture_output=True)

    def path(self, file):
        return os.path.join(self.directory, file)

    def issue(self, name, hosts=(f"IP:{HOST}",), seconds=2 * 86_400, subject=None):
        """The files appear at once, as a tool for certificates replaces them."""
        self.openssl("req", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-keyout", "new.key",
                     "-out", "new.csr", "-subj", subject or f"/CN={name}")
        with open(self.path("extensions"), "w", encoding="ascii") as extensions:
            extensions.write(f"subjectAltName={','.join(hosts)}\n")
        self.sign("issued", "-in", "new.csr", "-out", "new.pem", "-notext", "-preserveDN", "-extfile", "extensions",
                  "-enddate", time.strftime("%y%m%d%H%M%SZ", time.gmtime(time.time() + seconds)))
        os.replace(self.path("new.key"), self.path(f"{name}.key"))
        os.replace(self.path("new.pem"), self.path(f"{name}.pem"))

    def revoke(self, name):
        """Writes crl.pem."""
        self.sign("revoked", "-revoke", f"{name}.pem")
        self.sign("revoked", "-gencrl", "-out", "crl.pem")

    def sign(self, database, *words):
        with open(self.path("ca.conf"), "w", encoding="ascii") as settings:
            settings.write(f"[ca]\ndefault_ca=own\n[own]\ndatabase={database}\ndefault_md=sha256\ndefault_crl_days=1\n"
                           "new_certs_dir=.\nrand_serial=yes\nunique_subject=no\npolicy=any\n"
                           "[any]\ncommonName=optional\n")
        open(self.path(database), "a", encoding="ascii").close()
        self.openssl("ca", "-batch", "-config", "ca.conf", "-cert", f"{self.name}.pem", "-keyfile", f"{self.name}.key",
                     *words)

    def flags(self, name, prefix="--"):
        return [f"{prefix}cert-file={self.path(name + '.pem')}", f"{prefix}key-file={self.path(name + '.key')}"]

    def client_flags(self, name=None):
        """For etcdctl."""
        own = [f"--cert={self.path(name + '.pem')}", f"--key={self.path(name + '.key')}"] if name else []
        return ["--command-timeout=5s", f"--cacert={self.path(self.name + '.pem')}", *own]
