"""A truststore for HTTPS replaces the system's authorities, as in Java."""
import subprocess

import pytest

from tests.harness.certificates import Authority, openssl
from tests.harness.checks import TIMEOUT, equal
from tests.harness.node import moldau_binary
from tests.harness.schema_commands import framed, write
from tests.harness.web_server import web_server
from tests.harness.world import World

pytestmark = pytest.mark.moldau_only("tests Moldau's HTTP client")


@pytest.fixture
def world_class():
    return World


def test_truststore_excludes_the_systems_authorities(world):
    public, company = Authority(world.directory / "public"), Authority(world.directory / "company", name="Company CA")
    (system := world.directory / "system").mkdir()
    (system / "ca-certificates.crt").write_text(public.certificate.read_text())
    openssl("rehash", system)
    url = world.enter_context(web_server(world.port, lambda _: (200, {"schema": '"int"'}), public.issue("localhost")))
    write(world, "numbers", [framed(1, b"\x0e")])

    def is_trusted(truststore):
        (properties := world.directory / "client.properties").write_text(f"schema.registry.ssl.truststore.location={truststore}\n" if truststore else "")
        command = [moldau_binary(), "consume", "numbers", "--from-beginning", "-e", "-r", url, "-b", world.bootstrap, "-C", properties]
        return subprocess.run(["unshare", "-m", "sh", "-c", f'mount --bind {system} /etc/ssl/certs && exec "$@"', "sh", *command],
                              capture_output=True, timeout=TIMEOUT).stdout == b"7\n"

    equal([is_trusted(each) for each in (None, public.certificate, company.certificate)], [True, True, False], "whether the registry is trusted")
