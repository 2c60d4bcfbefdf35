"""Uses the console in Chromium as a person does: by labels, clicks and keys."""

import json
import shutil
import subprocess
import unittest
import urllib.parse

from tests.sim import browser
from tests.waiting import wait_until


def panel(title):
    return f'section[aria-label="{title}"]'


def home_with_certificate(home, ca, name):
    """Returns Chromium's flag for a profile that presents the certificate without asking."""
    if not shutil.which("pk12util"):
        raise unittest.SkipTest("it needs Debian's package libnss3-tools")
    (store := home / ".pki/nssdb").mkdir(parents=True)
    ca.openssl("pkcs12", "-export", "-in", f"{name}.pem", "-inkey", f"{name}.key", "-out", "p12", "-passout", "pass:")
    for tool, *words in [("certutil", "-N", "--empty-password"), ("pk12util", "-W", "", "-i", ca.path("p12")),
                         ("certutil", "-A", "-n", "ca", "-t", "C,,", "-i", ca.path("ca.pem"))]:
        subprocess.run([tool, "-d", f"sql:{store}", *words], check=True, capture_output=True)
    (profile := home / "profile/Default").mkdir(parents=True)
    choice = {"auto_select_certificate": {"*,*": {"setting": {"filters": [{}]}}}}
    (profile / "Preferences").write_text(json.dumps({"profile": {"content_settings": {"exceptions": choice}}}))
    return f"--user-data-dir={profile.parent}"


class Page(browser.Browser):
    def __init__(self, *flags, home=None):
        super().__init__(*flags, home=home)
        self.resize(1360, 860)

    def resize(self, width, height):
        self.call("Emulation.setDeviceMetricsOverride", width=width, height=height, deviceScaleFactor=1, mobile=False)

    def set_theme(self, theme):
        self.call("Emulation.setEmulatedMedia", features=[{"name": "prefers-color-scheme", "value": theme}])

    def visit(self, endpoint):
        self.open("about:blank")
        self.open(f"http://{endpoint}/console/")

    def go(self, view, **parameters):
        """Parameters are bytes or text. Returns once the former view is gone."""
        notation = {name: "".join(f"\\x{byte:02x}" for byte in value) if isinstance(value, bytes) else value
                    for name, value in parameters.items()}
        self.until("document.querySelector('main > *:not(noscript)') !== null")
        self.evaluate("new Promise(done => { addEventListener('hashchange', () => done(), {once: true}); "
                      f"const hash = {json.dumps(f'#{view}?{urllib.parse.urlencode(notation)}')}; "
                      "if (location.hash === hash) dispatchEvent(new Event('hashchange')); "
                      "else location.hash = hash; })")

    def until(self, expression, is_wanted=bool):
        """Returns the first wanted value of the expression."""
        def describe():
            return (f"{expression} is {self.evaluate(expression)!r}, and the page says:\n"
                    f"{self.evaluate('document.body.innerText')[:3000]}\n{self.errors()}")
        # The list lets a wanted value be false.
        return wait_until(lambda: is_wanted(value := self.evaluate(expression)) and [value], browser.PATIENCE_SECONDS,
                          interval=0.05, describe=describe)[0]

    @staticmethod
    def all(selector):
        return f"[...document.querySelectorAll({json.dumps(selector)})]"

    def sees(self, text, selector="body"):
        return self.until(f"{self.all(selector)}.map(one => one.textContent).join('\\n')", lambda seen: text in seen)

    def lists(self, selector, texts):
        """Waits until the elements have exactly these texts."""
        self.until(f"{self.all(selector)}.map(one => one.textContent)", lambda seen: seen == texts)

    def column(self, title, number, texts):
        self.lists(f"{panel(title)} td:nth-child({number})", texts)

    def control(self, label, within):
        return (f"{self.all(f'{within} :is(a, button, label)')}.find(one => !one.disabled && "
                f"(one.ariaLabel ?? one.textContent) === {json.dumps(label)})")

    def click(self, label, within="main"):
        self.until(f"(one => (one?.click(), Boolean(one)))({self.control(label, within)})")

    def focus(self, label, within="main"):
        self.until(f"(one => (one?.focus(), Boolean(one)))({self.control(label, within)})")

    def click_by_mouse(self, label, count=1):
        """With the count 2, it is the second click of a double click."""
        x, y = self.until(f"(box => box && [box.x + 5, box.y + 5])({self.control(label, 'main')}"
                          "?.getBoundingClientRect())")
        for step in "mousePressed", "mouseReleased":
            self.call("Input.dispatchMouseEvent", type=step, x=x, y=y, button="left", clickCount=count)

    def reload(self):
        self.load("Page.reload")

    def back(self):
        self.evaluate("history.back()")

    def fill(self, selector, text):
        self.until(f"(one => (one?.focus(), one?.select(), Boolean(one)))({self.all(selector)}[0])")
        self.call("Input.insertText", text=text)

    def press(self, *keys):
        for key in keys:
            code, text = {"Enter": (13, "\r"), "ArrowDown": (40, "")}.get(key, (0, key))
            self.call("Input.dispatchKeyEvent", type="keyDown", key=key, text=text, windowsVirtualKeyCode=code)
            self.call("Input.dispatchKeyEvent", type="keyUp", key=key, windowsVirtualKeyCode=code)

    def sign_in(self, user, password):
        self.fill("dialog [name=user]", user)
        self.fill("dialog [name=password]", password)
        self.press("Enter")

    def errors(self):
        """Exceptions and violations of the policy. A request that the member refuses is no error of the page."""
        return [one for one in self.complaints() if one.get("entry", {}).get("source") != "network"]
