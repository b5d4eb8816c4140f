"""Listeners that are added to a running node, with real sockets and certificates of the openssl command."""
import socket
import subprocess

from tests.harness.certificates import openssl
from tests.harness.checks import TIMEOUT, check, equal, eventually
from tests.harness.node import API_VERSIONS_V0, moldau_binary
from tests.harness.raw import Connection


def moldau(*words):
    return subprocess.run([moldau_binary(), *map(str, words)], capture_output=True, text=True, timeout=TIMEOUT)


def alter(node, settings):
    words = [word for key, value in settings.items() for word in ("--set", f"{key}={value}")]
    done = moldau("cluster", "config", "--broker", 1, "-b", node.bootstrap, *words)
    equal(done.returncode, 0, done.stderr)


def with_outer(node, protocol):
    return {"listeners": f"{node.properties['listeners']},OUTER://localhost:{node.port + 3}",
            "listener.security.protocol.map": f"{node.properties['listener.security.protocol.map']},OUTER:{protocol}"}


def is_open(port):
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


def test_life_of_a_listener(world):
    """A port that is in use is a problem, not the node's end. The listener returns after a restart, and takes its connections with it."""
    node, port = world.node, world.node.port + 3
    with socket.create_server(("127.0.0.1", port)):
        alter(node, with_outer(node, "PLAINTEXT"))
        eventually(lambda: "Another program uses this port" in node.http("/health"), "the health check names the port")
        equal(node.metric("moldau_listener_problems"), 1, "the metric")
        node.stop()
        node.start()
        check("Another program uses this port" in node.http("/health"), "the problem is gone after a restart")
    node.kill()
    node.start()
    equal(node.http("/health"), "ok\n", "the health check")
    with Connection(port) as connection:
        connection.send(API_VERSIONS_V0)
        check(connection.answer() is not None, "the listener does not serve")
        alter(node, {"listeners": node.properties["listeners"]})
        equal(connection.answer(), None, "a connection of the removed listener")
    check(not is_open(port), "the removed listener accepts connections")


def test_certificates_without_key_identifiers(world):
    """The node and its authority have one subject, and so has an older authority. Certificate requests name the trusted ones."""
    def issue(name, subject, authority=None):
        key, certificate, request = (world.folder / f"{name}.{kind}" for kind in ("key", "crt", "csr"))
        new = ("req", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes", "-keyout", key, "-subj", subject)
        if authority is None:
            openssl(*new, "-x509", "-out", certificate)
        else:
            openssl(*new, "-out", request)
            openssl("x509", "-req", "-in", request, "-CA", authority, "-CAkey", authority.with_suffix(".key"), "-out", certificate)
        return certificate

    def join(name, *parts):
        (world.folder / name).write_text("".join(part.read_text() for part in parts))
        return world.folder / name

    def named_authorities():
        shown = subprocess.run(["openssl", "s_client", "-connect", f"127.0.0.1:{port}", "-cert", store], input="", capture_output=True,
                               text=True, timeout=TIMEOUT).stdout
        return shown.partition("Acceptable client certificate CA names\n")[2].partition("Requested Signature")[0].replace(" ", "").split()

    node, port = world.node, world.node.port + 3
    old, new = issue("old", "/CN=localhost"), issue("new", "/CN=localhost")
    own = issue("own", "/CN=localhost", new)
    store, trust = join("store.pem", own.with_suffix(".key"), own), join("trust.pem", old, new)
    tls = {"ssl.keystore.location": store, "ssl.truststore.location": trust}
    alter(node, with_outer(node, "SSL") | {f"listener.name.outer.{key}": value for key, value in (tls | {"ssl.client.auth": "required"}).items()})
    eventually(lambda: is_open(port), "the listener opens")
    client = world.folder / "client.properties"
    client.write_text("".join(f"{key}={value}\n" for key, value in (tls | {"security.protocol": "SSL"}).items()))
    done = moldau("api-versions", "-b", f"localhost:{port}", "-C", client)
    equal(done.returncode, 0, done.stderr)
    equal(named_authorities(), ["CN=localhost"], "the authorities in a certificate request")
    alter(node, {"listener.name.outer.ssl.truststore.location": join("more.pem", trust, issue("other", "/CN=other"))})
    eventually(lambda: sorted(named_authorities()) == ["CN=localhost", "CN=other"], "requests name the new authority")
