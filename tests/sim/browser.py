"""A headless Chromium for tests of a page.

It is controlled over its debugging pipe (Chrome DevTools Protocol, messages end with NUL). It records the requests and
the errors of the page. Each wait fails after a minute.
"""

import fcntl
import json
import os
import select
import shutil
import subprocess
import tempfile
import time
import unittest

from tests.leftovers import remove_directory

PATIENCE_SECONDS = 60
NAMES = ("chromium", "chromium-headless-shell", "chrome-headless-shell", "google-chrome")


class Browser:
    """A browser with one empty page. The caller must close it. Without Chromium, the test is skipped."""

    def __init__(self, *flags, home=None):
        path = next(filter(None, map(shutil.which, NAMES)), None)
        if path is None:
            raise unittest.SkipTest("it needs Debian's package chromium or chromium-headless-shell")
        self._folder = tempfile.mkdtemp()
        # The browser reads descriptor 3 and writes 4; ours lie above both.
        (read_asked, write_asked), (read_told, write_told) = ([self._high(end) for end in os.pipe()] for _ in range(2))
        self._asked, self._told = write_asked, read_told
        command = [path, "--headless", "--disable-gpu", "--disable-dev-shm-usage", "--no-first-run", "--disable-quic",
                   "--disable-background-networking", "--disable-component-update", "--disable-sync",
                   "--remote-debugging-pipe", f"--user-data-dir={self._folder}/profile", *flags, "about:blank"]
        if os.geteuid() == 0:  # Chromium's sandbox refuses root.
            command.append("--no-sandbox")
        self._process = subprocess.Popen(
            ["bash", "-c", f'exec "$@" 3<&{read_asked} 4>&{write_told}', "browser", *command],
            env={**os.environ, "TMPDIR": self._folder, "HOME": home or self._folder}, cwd=self._folder,
            pass_fds=(read_asked, write_told), stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        os.close(read_asked)
        os.close(write_told)
        self._session = None
        self._last = 0
        self._rest = b""
        self.events = []
        self.agrees = True  # To each question of the page.
        target = self.call("Target.createTarget", url="about:blank")["targetId"]
        self._session = self.call("Target.attachToTarget", targetId=target, flatten=True)["sessionId"]
        for domain in ("Page", "Runtime", "Log", "Network"):
            self.call(domain + ".enable")

    @staticmethod
    def _high(descriptor):
        high = fcntl.fcntl(descriptor, fcntl.F_DUPFD_CLOEXEC, 16)
        os.close(descriptor)
        return high

    def close(self):
        remove_directory(self._folder)
        self._process.wait()
        os.close(self._asked)
        os.close(self._told)

    def _send(self, method, **parameters):
        self._last += 1
        message = {"id": self._last, "method": method, "params": parameters}
        if self._session is not None:
            message["sessionId"] = self._session
        os.write(self._asked, json.dumps(message).encode() + b"\0")
        return self._last

    def call(self, method, **parameters):
        number = self._send(method, **parameters)
        answer = self._wait(lambda told: told.get("id") == number)
        if "error" in answer:
            raise RuntimeError(f"{method}: {answer['error']}")
        return answer["result"]

    def open(self, address):
        self.load("Page.navigate", url=address)

    def load(self, method, **parameters):
        """Call the method, and wait until the page is loaded."""
        self.events = [event for event in self.events if event.get("method") != "Page.loadEventFired"]
        self.call(method, **parameters)
        if not self._heard("Page.loadEventFired"):
            self._wait(lambda told: told.get("method") == "Page.loadEventFired")
        # That event may have been the former page's.
        self.evaluate("document.readyState === 'complete' || new Promise(done => addEventListener('load', done))"
                      ".then(() => true)")

    def evaluate(self, expression):
        """Return the value of the expression. Waits for it if it is a promise."""
        answer = self.call("Runtime.evaluate", expression=expression, awaitPromise=True, returnByValue=True)
        if "exceptionDetails" in answer:
            raise RuntimeError(str(answer["exceptionDetails"]))
        return answer["result"].get("value")

    def complaints(self):
        """Return uncaught exceptions, and errors and warnings from the console."""
        wrong = [event["params"] for event in self._heard("Runtime.exceptionThrown")]
        wrong += [event["params"] for event in self._heard("Runtime.consoleAPICalled")
                  if event["params"]["type"] in ("error", "warning", "assert")]
        wrong += [event["params"] for event in self._heard("Log.entryAdded")
                  if event["params"]["entry"]["level"] in ("error", "warning")]
        return wrong

    def questions(self):
        """Return what the page has asked. The browser words the question before an unload, so that one is empty."""
        return [event["params"]["message"] for event in self._heard("Page.javascriptDialogOpening")]

    def requests(self):
        """Return the requested addresses, except data URLs."""
        asked = [event["params"]["request"]["url"] for event in self._heard("Network.requestWillBeSent")]
        return [address for address in asked if not address.startswith("data:")]

    def _heard(self, method):
        return [event for event in self.events if event.get("method") == method]

    def _wait(self, is_wanted):
        """Return the first wanted message. It and all messages before it are kept in `events`."""
        deadline = time.monotonic() + PATIENCE_SECONDS
        while True:
            while b"\0" in self._rest:
                text, self._rest = self._rest.split(b"\0", 1)
                told = json.loads(text)
                self.events.append(told)
                if told.get("method") == "Page.javascriptDialogOpening":
                    self._send("Page.handleJavaScriptDialog", accept=self.agrees)
                if is_wanted(told):
                    return told
            ready, _, _ = select.select([self._told], [], [], max(0, deadline - time.monotonic()))
            if not ready:
                raise TimeoutError("the browser says nothing")
            heard = os.read(self._told, 1 << 16)
            if not heard:
                raise EOFError("the browser has ended")
            self._rest += heard
