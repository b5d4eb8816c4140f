"""`moldau server --secure` sets up a node; others join it with a certificate, as docs/security.md says."""
import contextlib
import json
import re
import shutil
import signal
import subprocess
import urllib.error
import urllib.request

import pytest

from tests.harness.checks import TIMEOUT, check, equal, eventually
from tests.harness.node import moldau_binary


def run(*words, text=None):
    return subprocess.run([moldau_binary(), *words], input=text, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=TIMEOUT)


@contextlib.contextmanager
def server(folder, log, *words):
    with open(log, "ab") as output:
        process = subprocess.Popen([moldau_binary(), "server", *words], cwd=folder, stdin=subprocess.DEVNULL, stdout=output, stderr=output)
    try:
        eventually(lambda: process.poll() is not None or ": ready" in log.read_text(), "the node is ready")
        check(process.poll() is None, f"the node has ended: {log.read_text()}")
        yield
    finally:
        process.send_signal(signal.SIGTERM)
        process.wait(TIMEOUT)


def ask(url, body=None, cookie=""):
    """Returns the status, the cookie and the answer of the console."""
    request = urllib.request.Request(url, data=body and json.dumps(body).encode(), headers={"X-Moldau": "1", "Cookie": cookie})
    try:
        with urllib.request.urlopen(request, timeout=TIMEOUT) as answer:
            return answer.status, (answer.headers["Set-Cookie"] or "").split(";")[0], answer.read().decode()
    except urllib.error.HTTPError as error:
        return error.code, "", error.read().decode()


def listeners(port):
    return (f"listeners=SASL_SSL://127.0.0.1:{port},CONTROLLER://127.0.0.1:{port + 1}",
            f"advertised.listeners=SASL_SSL://localhost:{port},CONTROLLER://localhost:{port + 1}", f"moldau.http.listener=127.0.0.1:{port + 2}")


def overrides(*settings):
    return [word for setting in settings for word in ("--override", setting)]


@pytest.mark.moldau_only("it starts Moldau itself")
def test_first_node(world):
    """--secure serves only who logs in, its certificate is renewed, and a second node joins with one."""
    folder = world.folder / "secure"
    folder.mkdir()
    port = world.port + 60
    made = folder / "moldau-secure"
    client = ("--command-config", made / "client.properties")
    with server(folder, folder / "1.log", "--secure", *overrides(*listeners(port))):
        equal(run("topic", "create", "orders", *client).returncode, 0, "the first user creates a topic")
        check(run("topic", "list", "-b", f"localhost:{port}").returncode != 0, "a client without a login was served")
        page = f"http://127.0.0.1:{port + 2}/api/"
        equal(ask(page + "topics")[0], 401, "the console without a login")
        password = re.search(r'username="admin" password="([^"]*)"', (made / "client.properties").read_text())[1]
        refused = ask(page + "login", {"user": "admin", "password": "wrong"})
        equal((refused[0], json.loads(refused[2])["error"]), (401, "wrong user or password"), "with a wrong password")
        status, cookie, _ = ask(page + "login", {"user": "admin", "password": password})
        equal(status, 200, "with the right one")
        check("orders" in ask(page + "topics", cookie=cookie)[2], "the console shows no topics after a login")

        # alice may read the topic, but not see its settings.
        equal(run("user", "add", "alice", *client, text="secret of alice\n").returncode, 0, "a second user")
        equal(run("acl", "add", "alice", "read", "describe", "--topic", "orders", *client).returncode, 0, "her rights")
        hers = made / "alice.properties"
        hers.write_text((made / "client.properties").read_text().replace('"admin"', '"alice"').replace(password, "secret of alice"))
        described = run("topic", "describe", "orders", "--command-config", hers)
        check(described.returncode == 0 and "settings  refused" in described.stdout and "IN SYNC" in described.stdout, described.stdout)
        status, hers, _ = ask(page + "login", {"user": "alice", "password": "secret of alice"})
        topic = json.loads(ask(page + "topics/orders", cookie=hers)[2])
        equal((topic.get("settings"), len(topic.get("partitions", []))), (None, 1), topic)
        equal(ask(page + "topics/orders/records", cookie=hers)[0], 200, "the topic's records")

        renewed = run("certificate", "server")
        check("no folder" in renewed.stdout, renewed.stdout)
        before = (made / "server.pem").read_text()
        renewed = run("certificate", "server", "--folder", made)
        check("localhost" in renewed.stdout and (made / "server.pem").read_text() != before, renewed.stdout)
        equal(run("certificate", "node2", "--host", "localhost", "--folder", made).returncode, 0, "a certificate for the second node")
        second = folder / "second"
        second.mkdir()
        for name in ("ca.pem", "node2.pem", "client.properties"):
            shutil.copy(made / name, second)
        properties = (made / "server.properties").read_text().replace(str(made), str(second)).replace("server.pem", "node2.pem")
        (second / "server.properties").write_text(properties.replace("node.id=1", "node.id=2").replace(
            "process.roles=broker,controller", f"process.roles=broker,controller\ncontroller.quorum.bootstrap.servers=localhost:{port + 1}"))
        with server(folder, folder / "2.log", second / "server.properties", *overrides(*listeners(port + 4))):
            eventually(lambda: run("cluster", "brokers", *client).stdout.count("localhost") == 2, "both brokers are in the cluster")
            equal(run("topic", "create", "copied", "-r", "2", *client).returncode, 0, "a topic on both nodes")
            equal(run("produce", "copied", *client, text="hello\n").returncode, 0, "a record on both nodes")
            eventually(lambda: "hello" in run("consume", "copied", "--from-beginning", "-e", *client).stdout, "the record is there")
        eventually(lambda: "new certificates" in (folder / "1.log").read_text(), "the node has taken its new certificate")
