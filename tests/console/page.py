"""Uses the console in Chromium as a person does: by labels, clicks and keys."""

import json
import urllib.parse

from tests.sim import browser
from tests.waiting import wait_until


def panel(title):
    return f'section[aria-label="{title}"]'


class Page(browser.Browser):
    def __init__(self):
        super().__init__()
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

    def click(self, label, within="main"):
        found = (f"{self.all(f'{within} :is(a, button)')}.find(one => !one.disabled && "
                 f"(one.ariaLabel ?? one.textContent) === {json.dumps(label)})")
        self.until(f"(one => (one?.click(), Boolean(one)))({found})")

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
