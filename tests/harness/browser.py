"""Browser: drives Chromium through the DevTools protocol."""
import itertools
import json
import os
import re
import shutil
import subprocess
import tempfile
import time
import urllib.request

import websocket

from tests.harness.checks import TIMEOUT


class Browser:
    """One tab. `problems` collects uncaught exceptions and logged errors."""

    def __init__(self):
        self.profile = tempfile.mkdtemp(prefix="moldau-browser-")
        self.process = subprocess.Popen(["chromium", "--headless=new", *(["--no-sandbox"] if os.geteuid() == 0 else []), "--disable-gpu", "--remote-debugging-port=0",
                                         "--remote-allow-origins=*", "--no-first-run", "--disable-quic", "--disable-sync",
                                         "--disable-background-networking", "--disable-component-update",
                                         f"--user-data-dir={self.profile}", "about:blank"],
                                        stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True)
        port = next(m[1] for m in map(re.compile(r"DevTools listening on ws://[^:]+:(\d+)").search, self.process.stderr) if m)
        with urllib.request.urlopen(f"http://127.0.0.1:{port}/json") as tabs:
            address = next(tab["webSocketDebuggerUrl"] for tab in json.load(tabs) if tab["type"] == "page")
        self.socket = websocket.create_connection(address, timeout=TIMEOUT)
        self.ids = itertools.count(1)
        self.problems = []
        for domain in ("Runtime", "Log", "Page"):
            self.call(f"{domain}.enable")

    def call(self, method, **parameters):
        number = next(self.ids)
        self.socket.send(json.dumps({"id": number, "method": method, "params": parameters}))
        while True:
            message = json.loads(self.socket.recv())
            if message.get("id") == number:
                return message["result"]
            if message.get("method") == "Runtime.exceptionThrown":
                self.problems.append(message["params"]["exceptionDetails"]["exception"].get("description"))
            if message.get("method") == "Log.entryAdded" and message["params"]["entry"]["level"] == "error":
                self.problems.append(f"{message['params']['entry']['text']} {message['params']['entry'].get('url')}")

    def go(self, url):
        self.call("Page.navigate", url="about:blank")  # forces a reload even if only the URL fragment differs
        self.call("Page.navigate", url=url)

    def run(self, script):
        """Runs the body of an async function and returns its value."""
        response = self.call("Runtime.evaluate", expression=f"(async () => {{ {script} }})()", awaitPromise=True, returnByValue=True)
        if "exceptionDetails" in response:
            raise AssertionError(f"{script}: {response['exceptionDetails']['exception'].get('description')}")
        return response["result"].get("value")

    def wait(self, script, what, seconds=TIMEOUT):
        """Waits until the expression is true."""
        deadline = time.monotonic() + seconds
        while not self.run(f"return !!({script})"):
            if time.monotonic() > deadline:
                raise AssertionError(f"timed out after {seconds} s waiting for: {what}; page text:\n{self.text()}")
            time.sleep(0.1)

    def text(self):
        return self.run("return document.body.innerText")

    def press(self, label):
        """Clicks the button with this text."""
        self.wait(f"[...document.querySelectorAll('button')].some(b => b.textContent === {json.dumps(label)} && !b.disabled)", f"a button {label!r}")
        self.run(f"[...document.querySelectorAll('button')].filter(b => b.textContent === {json.dumps(label)}).at(-1).click()")

    def fill(self, name, value):
        """Types into a field of the open dialog."""
        self.run(f"const f = document.querySelector('dialog [name={name}]'); f.value = {json.dumps(value)}; f.dispatchEvent(new Event('input', {{bubbles: true}}))")

    def close(self):
        self.socket.close()
        self.process.kill()
        self.process.wait()
        shutil.rmtree(self.profile, ignore_errors=True)
