"""End-to-end tests of the console in Chromium."""
import contextlib
import functools
import subprocess
import time

import pytest

from tests.faults.cluster.test_balance import start_stalled, with_empty_broker
from tests.faults.cluster.test_commands import cluster_command
from tests.harness import command, crowd, tiering
from tests.harness.browser import Browser
from tests.harness.checks import check, equal, eventually
from tests.harness.clients import Librdkafka, Record
from tests.harness.console import call_api, log_in, ok, start_secured_node
from tests.harness.network import loopback_only
from tests.harness.node import ROOT
from tests.harness.requests import create_topic
from tests.harness.share_groups import start_from_earliest, worker
from tests.harness.world import World

CHANGED_SETTINGS = "document.querySelector('table[aria-label=Changed]')?.innerText"


class BrowserWorld(World):
    def __init__(self, *args):
        super().__init__(*args)
        # Chromium aborts its requests, even to loopback, whenever any interface or address changes (ERR_NETWORK_CHANGED).
        self.enter_context(loopback_only())

    @functools.cached_property
    def node(self):
        node, client = self.start_node(), Librdkafka()
        client.produce(node.bootstrap, "orders", [Record(b"key %d" % n, b'{"order": %d}' % n) for n in range(200)])
        client.consume(node.bootstrap, "orders", 200, group="billing")
        client.produce(node.bootstrap, "orders", [Record(b"late", b"unread")] * 3)
        return node

    @functools.cached_property
    def browser(self):
        return self.enter_context(contextlib.closing(Browser()))

    def open(self, view):
        self.browser.go(f"http://127.0.0.1:{self.node.port + 2}/#/{view}")
        self.browser.wait("document.querySelector('h1')", "the page has a heading")


@pytest.fixture
def world_class():
    return BrowserWorld


@pytest.fixture(autouse=True)
def no_script_errors(world):
    yield
    equal(world.browser.problems, [], "script errors on the page")


def expect_accessible(world, *views):
    """Checks each view in light and dark mode, and leaves the last view open."""
    script = ROOT / "build" / "clients" / "axe.js"
    browser = world.browser
    for scheme in ("light", "dark"):
        browser.call("Emulation.setEmulatedMedia", features=[{"name": "prefers-color-scheme", "value": scheme}])
        for view in views:
            world.open(view)
            browser.wait("!document.body.innerText.includes('Loading …')", f"{view} has loaded")
            browser.call("Runtime.evaluate", expression=script.read_text())
            found = browser.run("return (await axe.run()).violations.map(v => `${v.id}: ${v.nodes.slice(0, 3).map(n => n.html.slice(0, 150)).join(' ')}`)")
            equal(found, [], f"violations in #/{view}, {scheme}")


def test_browse_records(world):
    """The console lists topics, finds a record, and shows its details."""
    world.open("topics")
    browser = world.browser
    browser.wait("document.querySelector('tbody a')?.textContent === 'orders'", "the topic is listed")
    world.open("topics/orders")
    browser.wait("document.querySelector('.records tbody tr')?.innerText.includes('unread')", "the newest record comes first")
    browser.run("const f = [...document.querySelectorAll('label.field')].find(l => l.textContent === 'Value contains').querySelector('input');"
                "f.value = '\"order\": 17}'; f.dispatchEvent(new Event('input', {bubbles: true}))")
    browser.press("Show")
    browser.wait("document.querySelectorAll('.records tbody tr').length === 1", "one record matches")
    browser.run("document.querySelector('.records tbody button').click()")
    browser.wait("document.querySelector('.details pre + *, .details pre')", "its details open")
    check('"order": 17' in browser.text(), "the value is not shown")


def test_write(world):
    """A record produced while the console follows the topic appears at the top."""
    world.open("topics/orders")
    browser = world.browser
    browser.wait("document.querySelector('.records tbody tr')", "the newest records")
    Librdkafka().produce(world.node.bootstrap, "orders", [Record(None, b"in between")])
    browser.press("Follow")
    browser.wait("document.querySelector('.records')?.innerText.includes('in between')", "the record produced before following started appears")
    browser.press("Produce a record")
    browser.fill("key", "mine")
    browser.fill("value", "fresh")
    browser.press("Produce")
    browser.wait("document.querySelector('dialog .good')", "the dialog shows the record's partition and offset")
    browser.fill("partition", "99")
    browser.press("Produce")
    browser.wait("document.querySelector('dialog [role=alert]') && !document.querySelector('dialog .good')", "only the result of the latest attempt is shown")
    browser.problems.clear()  # the browser logs the rejected request
    browser.press("Cancel")
    browser.wait("document.querySelector('.records tbody tr')?.innerText.includes('fresh')", "the record appears")


def test_schemas(world):
    """The console decodes, searches and encodes Avro, says why it cannot decode a record, and rounds no number."""
    (directory := world.directory / "schemas").mkdir()
    (directory / "fruit-value.avsc").write_text('{"type": "record", "name": "Fruit", "fields": [{"name": "id", "type": "long"}]}')
    world.node, browser = world.start_node(moldau_console_schema_directory=directory), world.browser
    Librdkafka().produce(world.bootstrap, "fruit", [Record(None, b"\x80"), Record(b"[12345678901234567890]", b"\xfe" + b"\xff" * 8 + b"\x01")])
    expect_accessible(world, "topics/fruit/records?from=offset&at=0&partitions=0")
    browser.wait("/at .id: the payload ends early/.test(document.querySelector('.details')?.innerText)", "the reason")
    world.open("topics/fruit/records?value=%22id%22%3A%209223")
    browser.wait("document.querySelectorAll('.records tbody tr').length === 1", "one record matches")
    browser.run("document.querySelector('.records tbody button').click()")
    browser.wait("document.querySelector('.details pre')", "its details open")
    equal(browser.run("return [...document.querySelectorAll('.details pre')].map(p => p.textContent)"),
          ["[\n  12345678901234567890\n]", '{\n  "id": 9223372036854775807\n}'], "the key and the value")
    browser.press("Produce a record")
    browser.wait("document.querySelector('dialog [name=value_schema]')?.value === 'latest'", "the topic's schema is suggested")
    browser.fill("value", '{"id": -2}')
    browser.press("Produce")
    browser.wait("document.querySelector('dialog .good')", "the record is produced")
    equal(Librdkafka().consume(world.bootstrap, "fruit", 3)[-1].value, b"\x03", "the encoded value")


def test_reset_offsets(world):
    """A group's offsets are reset after a preview."""
    world.open("groups/billing")
    browser = world.browser
    browser.press("Reset offsets")
    browser.press("Preview")
    browser.press("Reset")
    browser.wait("!document.querySelector('dialog') && [...document.querySelectorAll('main tbody tr')].every(r => r.cells[2].textContent === '0')",
                 "the offsets are reset to earliest")


def test_queue(world):
    """The console shows a share group's in-flight records, changes its configs, and redrives its dead letters."""
    browser, node = world.browser, world.node
    create_topic(node.port, "jobs")
    create_topic(node.port, "dlq.jobs", configs={"errors.deadletterqueue.group.enable": "true"})
    start_from_earliest(node, "workers", "errors.deadletterqueue.topic.name=dlq.jobs", "errors.deadletterqueue.copy.record.enable=true")
    Librdkafka().produce(node.bootstrap, "jobs", [Record(None, b"reject 1", partition=0)])
    member = worker(node, "jobs", "workers")
    try:
        world.open("topics/dlq.jobs")
        browser.wait("document.querySelector('.letters tbody')?.innerText.includes('reject 1')", "the dead letter is listed")
        Librdkafka().produce(node.bootstrap, "jobs", [Record(None, b"hold 2", partition=0)])
        world.open("groups/workers")
        browser.wait("/jobs-0@1\\s+1\\s+locked, \\d+ s left/.test(document.querySelector('.in-flight')?.innerText)", "the locked record is listed")
        expect_accessible(world, "groups/workers", "topics/dlq.jobs")
        browser.press("Resend")
        browser.press("Resend all")
        browser.wait("/Resent 1 record\\.\\s+No pending dead letters/.test(document.body.innerText)", "the page shows the result")
    finally:
        member.kill()
    world.open("groups/workers/settings")
    browser.wait("document.querySelector('[aria-label=\"Change share.delivery.count.limit\"]')", "the settings")
    browser.run("document.querySelector('[aria-label=\"Change share.delivery.count.limit\"]').click()")
    browser.wait("document.querySelector('dialog')", "a dialog")
    browser.fill("value", "7")
    time.sleep(3.5)  # the page refreshes its data meanwhile and must not overwrite the field
    browser.press("Save")
    browser.wait(f"/share.delivery.count.limit.*\\s7\\s+group/s.test({CHANGED_SETTINGS})", "the new value is shown")
    browser.press("Add setting")
    browser.fill("name", "moldau.share.order")
    browser.fill("value", "key")
    browser.press("Save")
    browser.wait(f"/moldau.share.order.*\\skey\\s+group/s.test({CHANGED_SETTINGS})", "a setting that was not listed is shown")


def test_schedule(world):
    """The console shows a schedule topic's pending records and stall reason, and changes configs that are described
    as read-only.
    """
    browser = world.browser
    world.create("later", moldau_schedule_target="orders")
    Librdkafka().produce(world.bootstrap, "later", [Record(None, b"waits", [("moldau.deliver.at", b"4118083200000")])] * 3)
    world.open("topics/later")
    browser.wait(r"/^0\s+3\s+0\s+0\s+0\s+2100-/.test(document.querySelector('.schedule tbody')?.innerText)", "three records are pending")
    check("delivered to orders" in browser.text(), "the target is not shown")
    expect_accessible(world, "topics/later")
    world.open("topics/later/settings")
    button = "document.querySelector('[aria-label=\"Change moldau.schedule.target\"]')"
    browser.wait(button, "the target can be changed")
    browser.run(f"{button}.click()")
    browser.wait("document.querySelector('dialog [name=reset]')", "the dialog is open")
    browser.run("document.querySelector('dialog [name=reset]').click()")
    browser.press("Save")
    browser.wait(f"!{button}", "the target is removed")
    world.open("topics/later")
    browser.wait("document.body.innerText.includes('Partition 0 is stalled')", "the stall is shown")


def test_huge(world):
    """The console shows a 50 MB record next to small records."""
    client, node = Librdkafka(), world.node
    create_topic(node.port, "huge", configs={"max.message.bytes": "60000000"})
    client.produce(node.bootstrap, "huge", [Record(b"before", b"small")])
    subprocess.run([node.program, "produce", "huge", "-b", node.bootstrap], input=b"x" * 50_000_000, check=True)
    world.open("topics/huge")
    browser = world.browser
    browser.wait("document.querySelectorAll('.records tbody tr').length === 2", "both records are listed")
    browser.run("document.querySelector('.records tbody button').click()")
    browser.wait("document.querySelector('.details')?.innerText.includes('50 MB')", "the record opens")


def test_shareable_url(world):
    """The URL of a search reproduces its results."""
    world.open("topics/orders")
    browser = world.browser
    browser.wait("document.querySelector('.records tbody tr')", "the newest records")
    browser.run("const f = [...document.querySelectorAll('label.field')].find(l => l.textContent === 'Value contains').querySelector('input');"
                "f.value = '\"order\": 17}'; f.dispatchEvent(new Event('input', {bubbles: true}))")
    browser.press("Show")
    browser.wait("document.querySelectorAll('.records tbody tr').length === 1", "one record matches")
    view = browser.run("return location.hash").removeprefix("#/")
    world.open(view)
    browser.wait("document.querySelectorAll('.records tbody tr').length === 1", "the same record")
    world.open("topics/orders/records?from=offset&at=3&partitions=0")
    browser.wait("document.querySelector('.records .details')?.previousSibling.cells[2].textContent === '3'", "the record at this offset is expanded")


def test_copy(world):
    """The copied command includes this node's bootstrap address."""
    world.open("groups/billing")
    browser = world.browser
    browser.run("delete Navigator.prototype.clipboard; addEventListener('copy', () => window.copied = String(getSelection()))")  # as on plain http
    browser.wait("document.querySelector('.command button')", "a command")
    browser.call("Emulation.setFocusEmulationEnabled", enabled=True)  # only a focused page may copy
    browser.call("Runtime.evaluate", expression="document.querySelector('.command button').click()", userGesture=True)
    browser.wait("window.copied && document.querySelector('.command button').textContent === 'Copied'", "the button confirms the copy")
    equal(browser.run("return window.copied"), f"moldau group describe billing -b 127.0.0.1:{world.node.port}", "the copied text")


def test_no_matching_records(world):
    """The console reports that no record matches a filter."""
    world.open("topics/orders")
    browser = world.browser
    browser.wait("document.querySelector('.records tbody tr')", "the newest records")
    browser.run("const f = [...document.querySelectorAll('label.field')].find(l => l.textContent === 'Key contains').querySelector('input');"
                "f.value = 'nobody'; f.dispatchEvent(new Event('input', {bubbles: true}))")
    browser.press("Show")
    browser.wait("document.querySelector('main').innerText.includes('No record')", "the page reports no matches")


def test_deleted(world):
    """The console reports that a followed topic was deleted, and shows it again once it is recreated."""
    create_topic(world.node.port, "brief")
    world.open("topics/brief")
    browser = world.browser
    browser.press("Follow")
    subprocess.run([world.node.program, "topic", "delete", "brief", "--yes", "-b", world.node.bootstrap], check=True, stdout=subprocess.DEVNULL)
    browser.wait("document.querySelector('[role=alert]')?.textContent.includes('no such topic')", "the page reports the missing topic")
    create_topic(world.node.port, "brief")
    Librdkafka().produce(world.node.bootstrap, "brief", [Record(b"key", b"again")])
    browser.wait("!document.querySelector('[role=alert]') && document.querySelector('.records')?.innerText.includes('again')",
                 "the new topic and its record are shown")
    browser.problems.clear()  # the browser logs 404 responses


def test_restart(world):
    """The console reports an unreachable node and recovers when the node is back."""
    world.open("topics")
    browser = world.browser
    browser.wait("document.querySelector('tbody a')", "the topics")
    world.node.stop()
    browser.wait("document.querySelector('[role=alert]')?.textContent.includes('is not responding')", "the page reports the unreachable node")
    check("orders" in browser.text(), "previously loaded data is no longer shown")
    world.node.start()
    browser.wait("!document.querySelector('[role=alert]')", "the message is gone")
    browser.problems.clear()  # the browser logs failed requests


def test_read_only(world):
    """A read-only console is labeled as such and offers no write actions."""
    world.node = world.start_node(moldau_console_access="read-only")
    Librdkafka().produce(world.node.bootstrap, "orders", [Record(b"key", b"value")])
    Librdkafka().consume(world.node.bootstrap, "orders", 1, group="billing")
    for args in (("user", "add", "ann"), ("quota", "set", "--user", "ann", "producer_byte_rate=1MB")):
        subprocess.run([world.node.program, *args, "-b", world.node.bootstrap], input=b"secret", check=True, stdout=subprocess.DEVNULL)
    for view in ("topics", "topics/orders/settings", "groups/billing/settings", "users", "quotas"):
        world.open(view)
        world.browser.wait("document.querySelector('tbody tr') && document.querySelector('nav').innerText.includes('Read-only')", f"the view {view}")
        buttons = world.browser.run("return [...document.querySelectorAll('main button:not(.sort)')].map(b => b.textContent)")
        equal(set(buttons) - {"Copy"}, set(), f"the buttons of {view}")


def test_dns_rebinding(world):
    """A page whose host name resolves to the node cannot read from it, even if its script spoofs request headers."""
    world.browser.go(f"http://foreign.localhost:{world.node.port + 2}/health")  # Chromium resolves such names itself
    world.browser.wait("document.body?.innerText.includes('moldau.http.allowed.hosts')", "the request is rejected")
    spoofed = "{referrerPolicy: 'no-referrer', headers: {'User-Agent': 'Prometheus', 'Accept-Language': '', 'X-Moldau': '1'}}"
    for path in ("/metrics", "/api/topics"):
        equal(world.browser.run(f"return (await fetch('{path}', {spoofed})).status"), 421, path)
    world.browser.problems.clear()  # the browser logs the rejected requests


@pytest.mark.qualify("auditing every page takes a minute")
def test_accessible(world):
    """Every view passes an accessibility check in light and dark mode."""
    expect_accessible(world, "", "topics", "topics/orders", "topics/orders/charts", "topics/orders/partitions", "topics/orders/groups", "topics/orders/settings",
                      "groups", "groups/billing", "groups/billing/settings", "brokers", "brokers/1", "acls")
    check("authorizer.class.name=" in world.browser.text(), "the page does not say how to enable ACLs")


def test_settings(world):
    """Changed settings come first, in human units, with their help texts."""
    world.create("kept", retention_ms=90 * 60_000, segment_bytes=1 << 29)
    world.open("topics/kept/settings")
    browser = world.browser
    browser.wait(f"{CHANGED_SETTINGS}?.includes('segment') && document.querySelector('.settings th p').innerText", "the help texts")
    rows = dict(browser.run("return [...document.querySelectorAll('.settings tbody tr')].map(r => [r.querySelector('code').innerText, r.cells[1].firstChild.innerText])"))
    equal(list(rows.items())[:2], [("retention.ms", "1 hour 30 minutes"), ("segment.bytes", "512 MiB")], "the first rows")
    equal([rows[name] for name in ("retention.bytes", "flush.ms", "max.message.bytes", "delete.retention.ms", "cleanup.policy")],
          ["no limit", "no limit", "≈ 1 MiB", "1 day", "delete"], "defaults")


def test_phone(world):
    """On a phone, records are on the first screen, above the figures, and no page is wider than the screen."""
    browser = world.browser
    browser.call("Emulation.setDeviceMetricsOverride", width=360, height=640, deviceScaleFactor=1, mobile=False)
    for view in ("", "topics", "groups/billing", "topics/orders/settings", "topics/orders"):
        world.open(view)
        browser.wait("document.querySelector('tbody tr')", f"a table in {view}")
        equal(browser.run("return document.documentElement.scrollWidth > innerWidth"), False, f"whether {view} overflows")
    records, figures = browser.run("return ['.records', '.figures'].map(name => document.querySelector(name).getBoundingClientRect().top)")
    check(records < 320 < figures, f"the records start at {records} px, and the figures at {figures} px")


def test_security(world):
    """A user who is not a super user manages users, quotas and ACLs, and is warned before a lockout."""
    start_secured_node(world)
    admin, browser = log_in(world, "admin"), world.browser
    ok(call_api(world, "users", "POST", {"user": "ann", "password": "secret"}, admin))
    ok(call_api(world, "acls", "POST", {"principal": "ann", "cluster": True, "operations": ["All"]}, admin))
    ann = log_in(world, "ann")
    eventually(lambda: call_api(world, "acls", headers=ann)[0] == 200, "the ACL applies")
    browser.call("Network.setCookie", name="moldau", value=ann["Cookie"].split("=", 1)[1], url=f"http://127.0.0.1:{world.node.port + 2}")

    def create(view, button, fields, action, row):
        world.open(view)
        browser.press(button)
        browser.wait("document.querySelector('dialog[open]')", "the dialog")
        for name, value in fields.items():
            browser.fill(name, value)
        browser.press(action)
        browser.wait(f"!document.querySelector('dialog') && /{row}/.test(document.querySelector('tbody')?.innerText)", row)

    def delete(label):
        button = f"document.querySelector('[aria-label^=\"Delete {label}\"]')"
        browser.wait(button, label)
        browser.run(f"{button}.click()")
        browser.wait("document.querySelector('dialog[open]')", "the dialog")
        browser.press("Delete")
        return button

    create("users", "Create a user", {"name": "bob", "password": "x", "repeated": "x"}, "Create", r"bob\s+SCRAM")
    create("quotas", "Set a quota", {"user": "bob", "producer_byte_rate": "2.5"}, "Save", r"User bob\s+2.5 MB")
    create("acls", "Create ACLs", {"principal": "bob", "topic": "orders", "group": "billing"}, "Create", r"Topic orders\s+allow\s+Describe, Read")
    expect_accessible(world, "users", "quotas", "acls")
    for view, label in (("users", "bob"), ("quotas", "quotas of User bob"), ("acls", "ACLs of User:bob on orders")):
        world.open(view)
        browser.wait(f"!{delete(label)}", f"{label} is gone")
    delete("ACLs of User:ann")
    browser.wait("document.querySelector('dialog .banner')?.innerText.includes('could not undo')", "the warning")
    ok(call_api(world, "acls", headers=ann))
    browser.run("document.querySelector('[name=understood]').click()")
    browser.press("Delete anyway")
    eventually(lambda: call_api(world, "acls", headers=ann)[0] == 409, "ann is locked out")
    browser.go("about:blank")
    browser.problems.clear()  # the browser logs the rejected requests


def test_dead_broker_and_hot_partition(world):
    """A dead broker is critical wherever it appears, the figures agree, and a hot partition is marked."""
    cluster = world.new_cluster(peers=0, brokers_under_test=4, controller=None)
    cluster.start()
    world.node, browser = cluster.broker(1), world.browser
    cluster.create_topic("skewed", [[1, 2], [2, 3], [3, 1], [1, 4]])
    cluster.create_topic("__consumer_offsets", [[1, 4], [2, 4], [1, 2], [2, 3]])
    Librdkafka().produce(cluster.bootstrap, "skewed", [Record(None, b"v", partition=2)] * 100)
    cluster.broker(4).stop()
    world.open("")
    banner = "Critical: Broker 4 is down. 3 of 4 brokers are running. 1 of 4 partitions and 2 of 4 internal partitions are under-replicated."
    browser.wait(rf"document.querySelector('.banner.critical')?.innerText.replace(/\s+/g, ' ') === {banner!r}", "the banner")
    browser.wait(r"/Brokers\s+3 of 4.*Partitions\s+4\s+\+ 4 internal/s.test(document.querySelector('.figures').innerText)", "the figures")
    browser.wait("/Broker 4 is down.*replicas of 3 partitions/s.test(document.querySelector('.findings .critical')?.innerText)", "the finding")
    expect_accessible(world, "brokers", "topics/skewed/partitions")
    browser.wait("document.querySelector('nav .critical')?.innerText.startsWith('3 of 4') && document.querySelector('.banner.critical')", "the badge")
    equal(browser.run("return [...document.querySelectorAll('.partitions tbody tr')].map(r => `${r.cells[0].textContent.trim()}: ${r.cells[1].textContent}`)"),
          ["0: in sync", "1: in sync", "2 hot: in sync", "3: 1 of 2 in sync"], "the partitions")


def test_charts(world):
    """The charts show what happened before the page was opened, follow the theme, and fit a phone."""
    browser = world.browser
    eventually(lambda: 3 in ok(call_api(world, "history"))["lag"], "the node has recorded the lag")
    for view in ("groups/billing", "topics/orders/charts", ""):
        world.open(view)
        browser.wait("document.querySelector('.plot[aria-label^=Lag][aria-label*=\": now 3,\"]')", f"#/{view} shows the lag")
    browser.run("""window.hasLine = () => {
        const chart = document.querySelectorAll('.chart')[1], canvas = chart.querySelector('canvas');
        const color = getComputedStyle(chart.querySelector('.key i')).color.match(/\\d+/g);
        const pixels = canvas.getContext('2d').getImageData(0, 0, canvas.width, canvas.height).data;
        return pixels.some((_, i) => i % 4 === 3 && pixels[i] > 128 && color.every((c, j) => Math.abs(pixels[i - 3 + j] - c) < 4));
    }""")
    for theme in ("dark", "light"):
        browser.run(f"document.documentElement.dataset.theme = '{theme}'")
        browser.wait("hasLine()", f"the lag is drawn in the {theme} color")
    browser.call("Emulation.setDeviceMetricsOverride", width=360, height=700, deviceScaleFactor=2, mobile=False)
    browser.wait("[...document.querySelectorAll('canvas')].every(c => c.getBoundingClientRect().right <= 360)", "the charts fit")


def test_paging(world):
    """The topic list has pages, and its search covers all of them."""
    crowd.create_topics(world.node.port, [f"topic-{n:02}" for n in range(60)])
    world.open("topics")
    browser = world.browser
    browser.press("Next")
    browser.wait("document.querySelector('tbody a').textContent === 'topic-49' && document.body.innerText.includes('51–61 of 61 topics')", "the second page")
    browser.run("const f = document.querySelector('main [type=search]'); f.value = 'ord'; f.dispatchEvent(new Event('input', {bubbles: true}))")
    browser.wait("[...document.querySelectorAll('tbody a')].map(a => a.textContent).join() === 'orders'", "a topic of the first page is found")


def test_brokers_page_shows_imbalance_moves_and_a_forgotten_throttle(world):
    cluster = with_empty_broker(world, controller=None)
    world.node = cluster.broker(1)

    def expect(text):
        world.open("brokers")
        world.browser.wait(f"document.body.innerText.includes({text!r})", text)

    expect("Broker 4 has 0 replicas")
    balancing = start_stalled(cluster)
    balancing.kill()
    balancing.communicate()
    expect("being moved")
    world.browser.wait("document.querySelector('td progress')", "a progress bar")
    cluster_command(cluster, "reassign", "--cancel")
    expect("Replication is throttled although nothing is moving")


def test_tiered_storage(world):
    """The console shows where a tiered topic's records are, reads remote ones only on request, and shows the store."""
    store = tiering.directory_store(world.directory / "store")
    world.node = world.start_node(tiering.settings("moldau", store))
    world.create("events", remote_storage_enable="true", local_retention_ms=1)
    Librdkafka().produce(world.node.bootstrap, "events", [Record(None, b"archived")] * 30)
    eventually(lambda: tiering.local_segments(world.node, "events") == [30], "all records are only remote")
    browser = world.browser
    world.open("topics/events")
    browser.wait("document.body.innerText.includes('Older records are in the store')", "the search stops at the local start offset")
    browser.press("Older records")
    browser.wait("document.querySelectorAll('.records tbody tr').length === 30", "the remote records appear")
    expect_accessible(world, "store", "topics/events/tiers")
    browser.wait("/Remote only 30/.test(document.querySelector('.legend')?.innerText)", "the records are remote")
    world.open("store")
    browser.wait(f"document.body.innerText.includes({store['moldau.remote.store']!r})", "the location is shown")
    browser.wait("document.querySelector('[aria-label=\"Tiered topics\"] a')?.textContent === 'events'", "the topic is listed")
    browser.wait("/The newest complete restore point is .* old/.test(document.body.innerText)", "the age of the backup is shown")


def test_mirrors(world):
    """The console shows a mirror's state and lag, and what it leaves out."""
    source = world.start_node()
    for topic in ("orders", "payments"):
        command.run(f"-b {source.bootstrap} produce {topic}", "one\n")
    expect_accessible(world, "mirrors")
    check("moldau mirror create" in world.browser.text(), "the page does not say how to create a mirror")
    command.moldau(world, f"mirror create old --from {source.bootstrap}")
    browser = world.browser
    browser.wait(r"/payments\s+Mirroring\s+1\s+100%/.test(document.body.innerText)", "the topic is copied")
    browser.wait("document.body.innerText.includes('topic orders: Another topic of this name')", "the other is left out")
    source.kill()
    browser.wait(r"/payments\s+Waiting/.test(document.body.innerText)", "the topic waits")
    expect_accessible(world, "mirrors")
