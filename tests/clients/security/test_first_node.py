"""`moldau server --secure` sets up a node, and other nodes join it with a certificate, as described in
docs/security.md.
"""
import contextlib
import json
import re
import shutil
import signal
import socket
import ssl
import subprocess
import urllib.error
import urllib.request

import pytest

from tests.harness.checks import TIMEOUT, check, equal, eventually
from tests.harness.node import moldau_binary


def run(*args, text=None):
    return subprocess.run([moldau_binary(), *args], input=text, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=TIMEOUT)


@contextlib.contextmanager
def server(directory, log, *args):
    with open(log, "ab") as output:
        process = subprocess.Popen([moldau_binary(), "server", *args], cwd=directory, stdin=subprocess.DEVNULL, stdout=output, stderr=output)
    try:
        eventually(lambda: process.poll() is not None or ": ready" in log.read_text(), "the node is ready")
        check(process.poll() is None, f"the node has exited: {log.read_text()}")
        yield
    finally:
        process.send_signal(signal.SIGTERM)
        process.wait(TIMEOUT)


def call_console(url, body=None, cookie=""):
    """Returns the status, cookie and body of the console's response."""
    request = urllib.request.Request(url, data=body and json.dumps(body).encode(), headers={"X-Moldau": "1", "Cookie": cookie})
    try:
        with urllib.request.urlopen(request, timeout=TIMEOUT) as response:
            return response.status, (response.headers["Set-Cookie"] or "").split(";")[0], response.read().decode()
    except urllib.error.HTTPError as error:
        return error.code, "", error.read().decode()


def listeners(port):
    return (f"listeners=SASL_SSL://127.0.0.1:{port},CONTROLLER://127.0.0.1:{port + 1}",
            f"advertised.listeners=SASL_SSL://localhost:{port},CONTROLLER://localhost:{port + 1}", f"moldau.http.listener=127.0.0.1:{port + 2}")


def overrides(*settings):
    return [arg for setting in settings for arg in ("--override", setting)]


@pytest.mark.moldau_only("it starts Moldau itself")
def test_first_node(world):
    """A --secure node serves only authenticated clients, its certificate can be renewed, and a second node can join."""
    directory = world.directory / "secure"
    directory.mkdir()
    port = world.port + 60
    secure_directory = directory / "moldau-secure"
    client = ("--command-config", secure_directory / "client.properties")
    with server(directory, directory / "1.log", "--secure", *overrides(*listeners(port))):
        equal(run("topic", "create", "orders", *client).returncode, 0, "the first user creates a topic")
        check(run("topic", "list", "-b", f"localhost:{port}").returncode != 0, "an unauthenticated client was served")
        strict = ssl.create_default_context(cafile=secure_directory / "ca.pem")  # checks the rules of RFC 5280
        strict.wrap_socket(socket.create_connection(("127.0.0.1", port), TIMEOUT), server_hostname="localhost").close()
        page = f"http://127.0.0.1:{port + 2}/api/"
        equal(call_console(page + "topics")[0], 401, "the console without a login")
        password = re.search(r'username="admin" password="([^"]*)"', (secure_directory / "client.properties").read_text())[1]
        rejected = call_console(page + "login", {"user": "admin", "password": "wrong"})
        equal((rejected[0], json.loads(rejected[2])["error"]), (401, "invalid username or password"), "with a wrong password")
        status, cookie, _ = call_console(page + "login", {"user": "admin", "password": password})
        equal(status, 200, "with the correct password")
        check("orders" in call_console(page + "topics", cookie=cookie)[2], "the console shows no topics after a login")

        # alice may read the topic but not describe its configs.
        equal(run("user", "add", "alice", *client, text="secret of alice\n").returncode, 0, "a second user")
        equal(run("acl", "add", "alice", "read", "describe", "--topic", "orders", *client).returncode, 0, "alice's ACLs")
        alice_config = secure_directory / "alice.properties"
        alice_config.write_text((secure_directory / "client.properties").read_text().replace('"admin"', '"alice"').replace(password, "secret of alice"))
        description = run("topic", "describe", "orders", "--command-config", alice_config)
        check(description.returncode == 0 and "settings  not authorized" in description.stdout and "ISR" in description.stdout, description.stdout)
        status, alice_cookie, _ = call_console(page + "login", {"user": "alice", "password": "secret of alice"})
        topic = json.loads(call_console(page + "topics/orders", cookie=alice_cookie)[2])
        equal((topic.get("settings"), len(topic.get("partitions", []))), (None, 1), topic)
        equal(call_console(page + "topics/orders/records", cookie=alice_cookie)[0], 200, "the topic's records")

        renewed = run("certificate", "server")
        check("does not exist" in renewed.stdout, renewed.stdout)
        before = (secure_directory / "server.pem").read_text()
        renewed = run("certificate", "server", "--folder", secure_directory)
        check("localhost" in renewed.stdout and (secure_directory / "server.pem").read_text() != before, renewed.stdout)
        equal(run("certificate", "node2", "--host", "localhost", "--folder", secure_directory).returncode, 0, "a certificate for the second node")
        second = directory / "second"
        second.mkdir()
        for name in ("ca.pem", "node2.pem", "client.properties"):
            shutil.copy(secure_directory / name, second)
        properties = (secure_directory / "server.properties").read_text().replace(str(secure_directory), str(second)).replace("server.pem", "node2.pem")
        (second / "server.properties").write_text(properties.replace("node.id=1", "node.id=2").replace(
            "process.roles=broker,controller", f"process.roles=broker,controller\ncontroller.quorum.bootstrap.servers=localhost:{port + 1}"))
        with server(directory, directory / "2.log", second / "server.properties", *overrides(*listeners(port + 4))):
            eventually(lambda: run("cluster", "brokers", *client).stdout.count("localhost") == 2, "both brokers are in the cluster")
            equal(run("topic", "create", "copied", "-r", "2", *client).returncode, 0, "a topic on both nodes")
            equal(run("produce", "copied", *client, text="hello\n").returncode, 0, "a record on both nodes")
            eventually(lambda: "hello" in run("consume", "copied", "--from-beginning", "-e", *client).stdout, "the record is consumed")
        eventually(lambda: "new certificates" in (directory / "1.log").read_text(), "the node has reloaded its certificate")
