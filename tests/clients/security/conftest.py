"""Fixture for the security tests: a node with a listener for each security protocol."""
import functools
import socket
import subprocess

import pytest

from tests.harness.certificates import Authority, openssl
from tests.harness.checks import TIMEOUT
from tests.harness.clients import Security
from tests.harness.node import moldau_binary
from tests.harness.world import World

PASSWORDS = {"alice": "alice's = secret, long", "bob": "bob-has-a-secret-too"}
PLAIN_USERS = " ".join(f'user_{name}="{password}"' for name, password in PASSWORDS.items())


class SecuredWorld(World):
    passwords = PASSWORDS

    @functools.cached_property
    def certificates(self):
        return Authority(self.directory / "certificates")

    def server_properties(self, port):
        listeners = {"PLAINTEXT": port, "CONTROLLER": port + 1, "SASL": port + 3, "SECURE": port + 4, "TLS": port + 5,
                     "SHORT": port + 6}
        server = self.certificates.issue("localhost")
        self.server_key = server.key
        return {
            "listeners": ",".join(f"{name}://127.0.0.1:{at}" for name, at in listeners.items()),
            "advertised.listeners": ",".join(f"{name}://localhost:{at}" for name, at in listeners.items()),
            "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SASL:SASL_PLAINTEXT,SECURE:SASL_SSL,TLS:SSL,SHORT:SASL_PLAINTEXT",
            "sasl.enabled.mechanisms": "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512",
            **{f"listener.name.{name}.plain.sasl.jaas.config":
               f"org.apache.kafka.common.security.plain.PlainLoginModule required {PLAIN_USERS};" for name in ("sasl", "secure", "short")},
            **{f"listener.name.{name}.{mechanism}.sasl.jaas.config": "org.apache.kafka.common.security.scram.ScramLoginModule required;"
               for name in ("sasl", "secure", "short") for mechanism in ("scram-sha-256", "scram-sha-512")},
            # SASL sessions on this listener expire after two seconds (KIP-368).
            **{f"listener.name.short.{mechanism}.connections.max.reauth.ms": "2000" for mechanism in ("plain", "scram-sha-256", "scram-sha-512")},
            "ssl.keystore.type": "PEM", "ssl.keystore.location": str(server.both),
            "ssl.truststore.type": "PEM", "ssl.truststore.location": str(self.certificates.certificate),
            "listener.name.tls.ssl.client.auth": "required", "listener.name.tls.ssl.keystore.type": "PKCS12",
            "listener.name.tls.ssl.keystore.location": str(self.make_tls_store()),
            "listener.name.tls.ssl.keystore.password": "of the store",
        }

    @property
    def tls_store(self):
        return self.directory / "tls.p12"

    def make_tls_store(self):
        """Writes a keystore with a new certificate for the TLS listener."""
        openssl("pkcs12", "-export", "-in", self.certificates.issue("localhost", file="tls").both, "-out", self.tls_store,
                "-passout", "pass:of the store")
        return self.tls_store

    @functools.cached_property
    def node(self):
        node = self.new_node()
        node.properties |= self.server_properties(node.port)
        node.start()
        for name, password in PASSWORDS.items():
            for mechanism in ("SCRAM-SHA-256", "SCRAM-SHA-512"):
                self.tools.run("kafka-configs", "--bootstrap-server", node.bootstrap, "--alter", "--entity-type", "users", "--entity-name", name,
                               "--add-config", f"{mechanism}=[iterations=4096,password={password}]").ok()
        return node

    def at(self, listener):
        return f"localhost:{self.node.port + {'PLAINTEXT': 0, 'SASL': 3, 'SECURE': 4, 'TLS': 5, 'SHORT': 6}[listener]}"

    def security(self, protocol, mechanism=None, user="alice", password=None):
        return Security(protocol, ca=self.certificates.certificate if protocol.endswith("SSL") else None, mechanism=mechanism,
                        username=mechanism and user, password=mechanism and (password or PASSWORDS[user]))

    def command(self, tool, *args, listener, security, seconds=TIMEOUT):
        """Runs a Kafka tool with the client credentials in `security` and a timeout of `seconds`."""
        properties = self.directory / "client.properties"
        properties.write_text("".join(f"{key}={value}\n" for key, value in
                                      {**security.for_java(), "default.api.timeout.ms": seconds * 1000, "request.timeout.ms": seconds * 900}.items()))
        return self.tools.run(tool, "--bootstrap-server", self.at(listener), "--command-config", properties, *args)

    def moldau(self, *args, listener, settings):
        """Runs the moldau command with these client properties."""
        properties = self.directory / "moldau.properties"
        properties.write_text("".join(f"{key}={value}\n" for key, value in settings.items()))
        return subprocess.run([moldau_binary(), *args, "-b", self.at(listener), "-C", properties], capture_output=True, text=True, timeout=TIMEOUT)

    def responds_unauthenticated(self, listener):
        """Whether an unauthenticated connection gets a Metadata response."""
        host, port = self.at(listener).split(":")
        with socket.create_connection((host, int(port)), timeout=TIMEOUT) as connection:
            connection.sendall(bytes.fromhex("0000000e0003000100000007ffff00000000"))
            connection.settimeout(TIMEOUT)
            return connection.recv(1) != b""


@pytest.fixture
def world_class():
    return SecuredWorld
