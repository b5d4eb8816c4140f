#!/usr/bin/env python3
"""Uses the console in Chromium, as a person does. Ends with `page: N passed, N failed`."""
import functools
import pathlib
import subprocess
import sys
import time

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests"))
from harness import suite  # noqa: E402
from harness.clients import Record, every_client  # noqa: E402
from harness.node import Node  # noqa: E402
from harness.requests import create_topic  # noqa: E402
from harness.runner import case, check, equal  # noqa: E402

AXE = "4.14.1"


class World(suite.World):
    @functools.cached_property
    def node(self):
        node = Node("moldau", self.folder / "node", self.port, shards=self.shards)
        node.start()
        client = every_client(self.tools)[0]
        node.tools = client
        client.produce(node.bootstrap, "orders", [Record(b"key %d" % n, b'{"order": %d}' % n) for n in range(200)])
        client.consume(node.bootstrap, "orders", 200, group="billing")
        client.produce(node.bootstrap, "orders", [Record(b"late", b"unread")] * 3)
        return node

    @functools.cached_property
    def browser(self):
        from page.browser import Browser
        return Browser()

    def open(self, view):
        self.browser.go(f"http://127.0.0.1:{self.node.port + 2}/#/{view}")
        self.browser.wait("document.querySelector('h1')", "the page has a heading")

    def close(self):
        for part in ("browser", "node"):
            if part in self.__dict__:
                (self.browser.close if part == "browser" else self.node.kill)()
        super().close()


def expect_accessible(world, *views):
    """Checks each view in light and dark, and leaves the last one open."""
    script = ROOT / "build" / "page" / f"axe-core-{AXE}.js"
    if not script.exists():
        script.parent.mkdir(parents=True, exist_ok=True)
        packed = subprocess.run(["npm", "pack", "--silent", f"axe-core@{AXE}"], cwd=script.parent, stdout=subprocess.PIPE, text=True, check=True).stdout.strip()
        script.write_bytes(subprocess.run(["tar", "-xzOf", packed, "package/axe.min.js"], cwd=script.parent, stdout=subprocess.PIPE, check=True).stdout)
    browser = world.browser
    for scheme in ("light", "dark"):
        browser.call("Emulation.setEmulatedMedia", features=[{"name": "prefers-color-scheme", "value": scheme}])
        for view in views:
            world.open(view)
            browser.wait("!document.body.innerText.includes('Loading …')", f"{view} has loaded")
            browser.call("Runtime.evaluate", expression=script.read_text())
            found = browser.run("return (await axe.run()).violations.map(v => `${v.id}: ${v.nodes.slice(0, 3).map(n => n.html.slice(0, 150)).join(' ')}`)")
            equal(found, [], f"violations in #/{view}, {scheme}")


@case("page: it shows topics, finds a record, and shows all of it")
def look(world):
    world.open("topics")
    browser = world.browser
    browser.wait("document.querySelector('tbody a')?.textContent === 'orders'", "the topic is listed")
    world.open("topics/orders")
    browser.wait("document.querySelector('.records tbody tr')?.innerText.includes('unread')", "the newest record comes first")
    browser.run("const f = [...document.querySelectorAll('label.field')].find(l => l.textContent === 'Value has').querySelector('input');"
                "f.value = '\"order\": 17}'; f.dispatchEvent(new Event('input', {bubbles: true}))")
    browser.press("Show")
    browser.wait("document.querySelectorAll('.records tbody tr').length === 1", "one record fits")
    browser.run("document.querySelector('.records tbody button').click()")
    browser.wait("document.querySelector('.details pre + *, .details pre')", "its details open")
    check('"order": 17' in browser.text(), "the value is not shown")


@case("page: a record that is written while it follows the topic appears on top")
def write(world):
    world.open("topics/orders")
    browser = world.browser
    browser.wait("document.querySelector('.records tbody tr')", "the newest records")
    world.node.tools.produce(world.node.bootstrap, "orders", [Record(None, b"in between")])
    browser.press("Follow")
    browser.wait("document.querySelector('.records')?.innerText.includes('in between')", "a record of before it began to follow")
    browser.press("Write a record")
    browser.fill("key", "mine")
    browser.fill("value", "fresh")
    browser.press("Write")
    browser.wait("document.querySelector('dialog .good')", "the dialog tells where the record is")
    browser.fill("partition", "99")
    browser.press("Write")
    browser.wait("document.querySelector('dialog [role=alert]') && !document.querySelector('dialog .good')", "it tells only of the next attempt")
    browser.problems.clear()  # the browser notes the refusal
    browser.press("Cancel")
    browser.wait("document.querySelector('.records tbody tr')?.innerText.includes('fresh')", "the record appears")


@case("page: a group's offsets are moved after a look at where they would go")
def move(world):
    world.open("groups/billing")
    browser = world.browser
    browser.press("Move offsets")
    browser.press("Show where it would go on")
    browser.press("Move")
    browser.wait("!document.querySelector('dialog') && [...document.querySelectorAll('main tbody tr')].every(r => r.cells[2].textContent === '0')",
                 "the group is at the beginning")


@case("page: it shows what a share group has in flight, changes its settings, and sends its dead letters back")
def queue(world):
    from harness.share_groups import begin_at_first, worker
    browser, node = world.browser, world.node
    create_topic(node.port, "jobs")
    create_topic(node.port, "dlq.jobs", configs={"errors.deadletterqueue.group.enable": "true"})
    begin_at_first(node, "workers", "errors.deadletterqueue.topic.name=dlq.jobs", "errors.deadletterqueue.copy.record.enable=true")
    node.tools.produce(node.bootstrap, "jobs", [Record(None, b"reject 1", partition=0)])
    member = worker(node, "jobs", "workers", idle_ms=60_000)
    try:
        world.open("topics/dlq.jobs")
        browser.wait("document.querySelector('.letters tbody')?.innerText.includes('reject 1')", "the letter is listed", seconds=30)
        node.tools.produce(node.bootstrap, "jobs", [Record(None, b"hold 2", partition=0)])
        world.open("groups/workers")
        browser.wait("/jobs-0@1\\s+1\\s+locked, \\d+ s left/.test(document.querySelector('.in-flight')?.innerText)", "the locked record is listed")
        expect_accessible(world, "groups/workers", "topics/dlq.jobs")
        browser.press("Send back")
        browser.press("Send all")
        browser.wait("/Sent back 1 record\\.\\s+No dead letter is waiting/.test(document.body.innerText)", "the page tells the outcome")
    finally:
        member.kill()
    world.open("groups/workers/settings")
    browser.wait("document.querySelector('[aria-label=\"Change share.delivery.count.limit\"]')", "the settings")
    browser.run("document.querySelector('[aria-label=\"Change share.delivery.count.limit\"]').click()")
    browser.wait("document.querySelector('dialog')", "a dialog")
    browser.fill("value", "7")
    time.sleep(3.5)  # the page refreshes its data meanwhile, and must leave the field alone
    browser.press("Save")
    browser.wait("/share.delivery.count.limit\\s+7\\s+group/.test(document.body.innerText)", "the new value is shown")
    browser.press("Set another")
    browser.fill("name", "moldau.share.order")
    browser.fill("value", "key")
    browser.press("Save")
    browser.wait("/moldau.share.order\\s+key\\s+group/.test(document.body.innerText)", "a setting that was not listed is shown")


@case("page: it shows a record of 50 MB next to small ones")
def huge(world):
    client, node = world.node.tools, world.node
    create_topic(node.port, "huge", configs={"max.message.bytes": "60000000"})
    client.produce(node.bootstrap, "huge", [Record(b"before", b"small")])
    subprocess.run([node.program, "produce", "huge", "-b", node.bootstrap], input=b"x" * 50_000_000, check=True)
    world.open("topics/huge")
    browser = world.browser
    browser.wait("document.querySelectorAll('.records tbody tr').length === 2", "both records are listed")
    browser.run("document.querySelector('.records tbody button').click()")
    browser.wait("document.querySelector('.details')?.innerText.includes('50 MB')", "the record opens")


@case("page: the address of a search shows the same records to somebody else")
def address(world):
    world.open("topics/orders")
    browser = world.browser
    browser.wait("document.querySelector('.records tbody tr')", "the newest records")
    browser.run("const f = [...document.querySelectorAll('label.field')].find(l => l.textContent === 'Value has').querySelector('input');"
                "f.value = '\"order\": 17}'; f.dispatchEvent(new Event('input', {bubbles: true}))")
    browser.press("Show")
    browser.wait("document.querySelectorAll('.records tbody tr').length === 1", "one record fits")
    view = browser.run("return location.hash").removeprefix("#/")
    world.open(view)
    browser.wait("document.querySelectorAll('.records tbody tr').length === 1", "the same record")
    world.open("topics/orders/records?from=offset&at=3&partitions=0")
    browser.wait("document.querySelector('.records .details')?.previousSibling.cells[2].textContent === '3'", "the record with this offset, opened")


@case("page: it copies a command that reaches this node")
def copy(world):
    world.open("groups/billing")
    browser = world.browser
    browser.run("delete Navigator.prototype.clipboard; addEventListener('copy', () => window.copied = String(getSelection()))")  # as on plain http
    browser.wait("document.querySelector('.command button')", "a command")
    browser.call("Emulation.setFocusEmulationEnabled", enabled=True)  # only a page with the focus may copy
    browser.call("Runtime.evaluate", expression="document.querySelector('.command button').click()", userGesture=True)
    browser.wait("window.copied && document.querySelector('.command button').textContent === 'Copied'", "the button says so")
    equal(browser.run("return window.copied"), f"moldau group describe billing -b 127.0.0.1:{world.node.port}", "what is copied")


@case("page: it says that no record fits a filter")
def nothing_fits(world):
    world.open("topics/orders")
    browser = world.browser
    browser.wait("document.querySelector('.records tbody tr')", "the newest records")
    browser.run("const f = [...document.querySelectorAll('label.field')].find(l => l.textContent === 'Key has').querySelector('input');"
                "f.value = 'nobody'; f.dispatchEvent(new Event('input', {bubbles: true}))")
    browser.press("Show")
    browser.wait("document.querySelector('main').innerText.includes('No record')", "the page says so")


@case("page: it says that a topic was deleted while it was watched, and shows it again when it is back")
def deleted(world):
    create_topic(world.node.port, "brief")
    world.open("topics/brief")
    browser = world.browser
    browser.press("Follow")
    subprocess.run([world.node.program, "topic", "delete", "brief", "--yes", "-b", world.node.bootstrap], check=True, stdout=subprocess.DEVNULL)
    browser.wait("document.querySelector('[role=alert]')?.textContent.includes('no such topic')", "the page says so")
    create_topic(world.node.port, "brief")
    world.node.tools.produce(world.node.bootstrap, "brief", [Record(b"key", b"again")])
    browser.wait("!document.querySelector('[role=alert]') && document.querySelector('.records')?.innerText.includes('again')",
                 "the new topic and its record are shown")
    browser.problems.clear()  # the browser notes answers of 404


@case("page: it says that the node is gone, and goes on when it is back")
def restart(world):
    world.open("topics")
    browser = world.browser
    browser.wait("document.querySelector('tbody a')", "the topics")
    world.node.stop()
    browser.wait("document.querySelector('[role=alert]')?.textContent.includes('does not answer')", "the page says so")
    check("orders" in browser.text(), "what was known is gone")
    world.node.start()
    browser.wait("!document.querySelector('[role=alert]')", "the message is gone")
    browser.problems.clear()  # the browser notes requests without an answer


@case("page: every view passes an accessibility check, in light and dark, and no script fails")
def accessible(world):
    expect_accessible(world, "", "topics", "topics/orders", "topics/orders/partitions", "topics/orders/groups", "topics/orders/settings",
                      "groups", "groups/billing", "groups/billing/settings", "brokers", "brokers/1")
    equal(world.browser.problems, [], "errors of the page's scripts")


if __name__ == "__main__":
    suite.main("page", World, __doc__, port=30900)
