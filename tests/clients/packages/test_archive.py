"""The release archive, in a root that holds nothing but the C library."""
import contextlib
import os
import re
import shutil
import socketserver
import subprocess
import tarfile
import threading

import pytest

from tests.clients.packages.commands import run
from tests.harness.checks import TIMEOUT, check, eventually
from tests.harness.node import moldau_binary

pytestmark = pytest.mark.campaign("the release build links Debian's libraries")

C_LIBRARY = {"libc.so.6", "libm.so.6", "ld-linux-x86-64.so.2"}


def bare_root(world):
    """A folder with the archive's content and the C library, but not even a shell."""
    root = world.folder / "bare"
    if not root.exists():
        with tarfile.open(world.package("moldau-*-linux-x86_64.tar.gz", "archive")) as archive:
            archive.extractall(root)
        next(root.glob("moldau-*")).rename(root / "moldau")
        (root / "etc").mkdir()
        for library in re.findall(r"/\S+", run("ldd", root / "moldau" / "moldau")):
            target = root / library[1:]
            target.parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(library, target)
    return root


@contextlib.contextmanager
def bare_node(world, root):
    """Runs a node in the root on a host of its own, as nobody. Gives its address."""
    (root / "data").mkdir(exist_ok=True)
    os.chown(root / "data", 65534, 65534)
    address = f"{world.network.address(1)}:9092"
    command = [
        *world.network.inside(1), "chroot", "--userspec=65534:65534", root, "/moldau/moldau", "server",
        "/moldau/server.properties", "--override", f"listeners=PLAINTEXT://{address}", "--override", "log.dirs=/data"
    ]
    with open(root / "log", "wb") as log, subprocess.Popen(command, stdout=log, stderr=log,
                                                           env={**os.environ, "LC_ALL": "de_DE.UTF-8"}) as process:
        try:
            eventually(lambda: ": ready" in (root / "log").read_text(), "the node is ready")
            yield address
        finally:
            process.terminate()
            process.wait(TIMEOUT)


def in_root(root, *words, **environment):
    ended = subprocess.run(["chroot", root, "/moldau/moldau", *words], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                           stderr=subprocess.STDOUT, text=True, env={**os.environ, **environment}, timeout=TIMEOUT)
    return ended.stdout


def test_needs_only_the_c_library(world):
    """Its program needs only the C library, and is small."""
    program = bare_root(world) / "moldau" / "moldau"
    needed = set(re.findall(r"NEEDED.*\[(.*)\]", run("readelf", "-d", program)))
    check(needed <= C_LIBRARY, f"it also needs {needed - C_LIBRARY}")
    check("not stripped" not in run("file", program), "it is not stripped")
    versions = {
        tuple(map(int, each.split(".")))
        for each in re.findall(r"GLIBC_([\d.]+)", run("readelf", "-V", program))
    }
    print(f"    {program.stat().st_size / 1e6:.1f} MB, glibc {'.'.join(map(str, max(versions)))} or later")
    check(program.stat().st_size < 25e6, f"it has {program.stat().st_size:,} bytes")


def test_runs_alone(world):
    """It serves and asks in a root that holds nothing else, whatever the locale and the time zone."""
    root = bare_root(world)
    with bare_node(world, root) as address:
        run(moldau_binary(), "-b", address, "topic", "create", "greetings")
        run("bash", "-c", f"echo hello | {moldau_binary()} -b {address} produce greetings")
        said = in_root(root, "-b", address, "consume", "greetings", "--from-beginning", "--until-end", "-f", "%v %I",
                       LC_ALL="tr_TR.UTF-8", TZ="Europe/Prague")
        check(re.match(r"hello 20\d\d-", said), said)


class Names(socketserver.BaseRequestHandler):
    """A name server that knows one address for all names."""
    def handle(self):
        asked, connection = self.request
        question = asked[12:asked.index(b"\0", 12) + 5]
        is_ipv4 = question[-4:-2] == b"\0\1"
        answer = b"\xc0\x0c\0\1\0\1\0\0\0\x3c\0\4" + bytes(map(int, self.server.address.split("."))) if is_ipv4 else b""
        connection.sendto(asked[:2] + b"\x81\x80\0\1\0" + bytes([is_ipv4]) + b"\0\0\0\0" + question + answer,
                          self.client_address)


def test_resolves_names(world):
    """It finds names through /etc/hosts and /etc/resolv.conf."""
    root = bare_root(world)
    with bare_node(world, root) as address, socketserver.UDPServer((world.network.address(0), 53), Names) as server:
        server.address = address.split(":")[0]
        threading.Thread(target=server.serve_forever, daemon=True).start()
        run(moldau_binary(), "-b", address, "topic", "create", "named", "--if-not-exists")
        (root / "etc/hosts").write_text(f"{server.address} from-hosts\n")
        (root / "etc/resolv.conf").write_text(f"nameserver {world.network.address(0)}\n")
        for name in ("from-hosts", "broker.example"):
            check("named" in in_root(root, "-b", f"{name}:9092", "topic", "list"), name)
        server.shutdown()


LOGINS = """process.roles=broker,controller
node.id=1
log.dirs=/new
listeners=SASL_PLAINTEXT://127.0.0.1:9092
security.inter.broker.protocol=SASL_PLAINTEXT
sasl.mechanism.inter.broker.protocol=PLAIN
listener.name.sasl_plaintext.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required \\
  username="a" password="b" user_a="b";
"""
NEEDS = {
    "libcurl4": """sasl.enabled.mechanisms=PLAIN,OAUTHBEARER
listener.name.sasl_plaintext.oauthbearer.sasl.jaas.config=\\
  org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required;
sasl.oauthbearer.jwks.endpoint.url=https://127.0.0.1:21090/keys
sasl.oauthbearer.expected.audience=kafka
sasl.oauthbearer.expected.issuer=nobody
""", "libgssapi-krb5-2": """sasl.enabled.mechanisms=PLAIN,GSSAPI
sasl.kerberos.service.name=kafka
listener.name.sasl_plaintext.gssapi.sasl.jaas.config=com.sun.security.auth.module.Krb5LoginModule required \\
  useKeyTab=true keyTab="/etc/keytab" principal="kafka/a@B";
"""
}


def test_names_what_is_missing(world):
    """Where it needs a library that is not there, it says which package to install."""
    root = bare_root(world)
    for package, settings in NEEDS.items():
        (root / "etc" / package).write_text(LOGINS + settings)
        command = [*world.network.inside(2), "chroot", root, "/moldau/moldau", "server", f"/etc/{package}"]
        with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as process:
            said = next((line for line in process.stdout if package in line or ": ready" in line), "")
            process.terminate()
        check(f"install the package {package}" in said, said)
