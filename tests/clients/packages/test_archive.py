"""The release archive and the wheel in a chroot that contains only the C library, and the files beside them."""
import contextlib
import os
import re
import shutil
import signal
import socketserver
import subprocess
import sys
import tarfile
import threading

import pytest

from tests.clients.packages.commands import run
from tests.harness import pages
from tests.harness.checks import TIMEOUT, check, equal, eventually
from tests.harness.node import ROOT, moldau_binary

pytestmark = pytest.mark.qualify("the dev build links Debian's libraries")

C_LIBRARY = {"libc.so.6", "libm.so.6", "ld-linux-x86-64.so.2", "ld-linux-aarch64.so.1"}


def bare_root(world):
    """Returns a directory with only the archive's contents and the C library, not even a shell."""
    root = world.directory / "bare"
    if not root.exists():
        with tarfile.open(world.package("moldau-*-linux-*.tar.gz", "archive")) as archive:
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
    """Runs a node in the chroot on its own host, as user nobody. Yields its address."""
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


def in_root(root, *args, **environment):
    result = subprocess.run(["chroot", root, "/moldau/moldau", *args], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                            stderr=subprocess.STDOUT, text=True, env={**os.environ, **environment}, timeout=TIMEOUT)
    return result.stdout


def test_needs_only_the_c_library(world):
    """The binary is small and depends only on the C library."""
    program = bare_root(world) / "moldau" / "moldau"
    needed = set(re.findall(r"NEEDED.*\[(.*)\]", run("readelf", "-d", program)))
    check(needed <= C_LIBRARY, f"the binary also needs {needed - C_LIBRARY}")
    check("not stripped" not in run("file", program), "the binary is not stripped")
    versions = {
        tuple(map(int, version.split(".")))
        for version in re.findall(r"GLIBC_([\d.]+)", run("readelf", "-V", program))
    }
    print(f"    {program.stat().st_size / 1e6:.1f} MB, glibc {'.'.join(map(str, max(versions)))} or later")
    check(program.stat().st_size < 45e6, f"the binary is {program.stat().st_size:,} bytes")


def test_symbols_resolve_a_crash(world):
    """As docs/operations.md says."""
    symbols, world.program = world.package("moldau-*.debug", None), bare_root(world) / "moldau" / "moldau"
    check(symbols.name in run("readelf", "-p", ".gnu_debuglink", world.program), "the binary does not name its symbols")
    world.node.end(signal.SIGSEGV, TIMEOUT)
    stack = run("addr2line", "-Cfie", symbols, *re.findall(r"moldau\(\+(0x\w+)\)", world.node.output(100)))
    check("moldau::crash" in stack and re.search(r"src/\S+\.cc:\d+", stack), stack)


def test_checksums(world):
    """They cover every file, and pass as docs/install.md says."""
    directory = world.package("SHA256SUMS", None).parent
    (command,) = (command for command, _ in pages.commands((ROOT / "docs" / "install.md").read_text()) if "sha256sum" in command)
    equal(sorted(run(*command.split(), cwd=directory).splitlines()),
          sorted(f"{path.name}: OK" for path in directory.iterdir() if path.name != "SHA256SUMS"), "the verified files")


def test_wheel_runs_standalone(world):
    root = bare_root(world)
    run(sys.executable, "-m", "pip", "install", "--no-index", "--target", root / "site", world.package("moldau-*-manylinux_*.whl", None))
    (root / "site" / "moldau" / "moldau").replace(root / "moldau" / "moldau")
    with bare_node(world, root) as address:
        run(moldau_binary(), "-b", address, "topic", "create", "greetings")


def test_runs_standalone(world):
    """The binary works as server and client in an otherwise empty chroot, in any locale and time zone."""
    root = bare_root(world)
    with bare_node(world, root) as address:
        run(moldau_binary(), "-b", address, "topic", "create", "greetings")
        run("bash", "-c", f"echo hello | {moldau_binary()} -b {address} produce greetings")
        output = in_root(root, "-b", address, "consume", "greetings", "--from-beginning", "--until-end", "-f", "%v %I",
                         LC_ALL="tr_TR.UTF-8", TZ="Europe/Prague")
        check(re.match(r"hello 20\d\d-", output), output)


class DnsHandler(socketserver.BaseRequestHandler):
    """A DNS server that resolves every name to one address."""
    def handle(self):
        query, connection = self.request
        question = query[12:query.index(b"\0", 12) + 5]
        is_ipv4 = question[-4:-2] == b"\0\1"
        answer = b"\xc0\x0c\0\1\0\1\0\0\0\x3c\0\4" + bytes(map(int, self.server.address.split("."))) if is_ipv4 else b""
        connection.sendto(query[:2] + b"\x81\x80\0\1\0" + bytes([is_ipv4]) + b"\0\0\0\0" + question + answer,
                          self.client_address)


def test_resolves_names(world):
    """The binary resolves host names through /etc/hosts and /etc/resolv.conf."""
    root = bare_root(world)
    with bare_node(world, root) as address, socketserver.UDPServer((world.network.address(0), 53), DnsHandler) as server:
        server.address = address.split(":")[0]
        threading.Thread(target=server.serve_forever, daemon=True).start()
        run(moldau_binary(), "-b", address, "topic", "create", "named", "--if-not-exists")
        (root / "etc/hosts").write_text(f"{server.address} from-hosts\n")
        (root / "etc/resolv.conf").write_text(f"nameserver {world.network.address(0)}\n")
        for name in ("from-hosts", "broker.example"):
            check("named" in in_root(root, "-b", f"{name}:9092", "topic", "list"), name)
        server.shutdown()


SASL_PROPERTIES = """process.roles=broker,controller
node.id=1
log.dirs=/new
listeners=SASL_PLAINTEXT://127.0.0.1:9092
security.inter.broker.protocol=SASL_PLAINTEXT
sasl.mechanism.inter.broker.protocol=PLAIN
listener.name.sasl_plaintext.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required \\
  username="a" password="b" user_a="b";
"""
PROPERTIES_BY_PACKAGE = {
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


def test_reports_missing_libraries(world):
    """If a required library is missing, the error names the package to install."""
    root = bare_root(world)
    for package, settings in PROPERTIES_BY_PACKAGE.items():
        (root / "etc" / package).write_text(SASL_PROPERTIES + settings)
        command = [*world.network.inside(2), "chroot", root, "/moldau/moldau", "server", f"/etc/{package}"]
        with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as process:
            output = next((line for line in process.stdout if package in line or ": ready" in line), "")
            process.terminate()
        check(f"install the package {package}" in output, output)
