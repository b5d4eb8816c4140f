#!/usr/bin/env python3
"""Real clients log in to a node with every mechanism, are refused with a wrong password, and survive logins that end. Ends with
`security: N passed, N failed`.

`--target kafka` tests Apache Kafka, to check the suite itself.
"""
import contextlib
import functools
import pathlib
import socket
import subprocess
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))
from harness import suite  # noqa: E402
from harness.node import Node, moldau_binary  # noqa: E402

PASSWORDS = {"alice": "alice's = secret, long", "bob": "bob-has-a-secret-too"}
PLAIN_USERS = " ".join(f'user_{name}="{password}"' for name, password in PASSWORDS.items())


class World(suite.World):
    """One node for all cases, with a listener for each security protocol."""

    passwords = PASSWORDS

    def __init__(self, given, folder):
        super().__init__(given, folder)
        self.at_end = contextlib.ExitStack()  # what else runs until then

    @functools.cached_property
    def certificates(self):
        from security.certificates import Authority
        return Authority(self.folder / "certificates")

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
            # Each login ends after two seconds.
            **{f"listener.name.short.{mechanism}.connections.max.reauth.ms": "2000" for mechanism in ("plain", "scram-sha-256", "scram-sha-512")},
            "ssl.keystore.type": "PEM", "ssl.keystore.location": str(server.both),
            "ssl.truststore.type": "PEM", "ssl.truststore.location": str(self.certificates.certificate),
            "listener.name.tls.ssl.client.auth": "required", "listener.name.tls.ssl.keystore.type": "PKCS12",
            "listener.name.tls.ssl.keystore.location": str(self.make_tls_store()),
            "listener.name.tls.ssl.keystore.password": "of the store",
        }

    @property
    def tls_store(self):
        return self.folder / "tls.p12"

    def make_tls_store(self):
        """Writes a store with a new certificate for the listener TLS."""
        from security.certificates import openssl
        openssl("pkcs12", "-export", "-in", self.certificates.issue("localhost", file="tls").both, "-out", self.tls_store,
                "-passout", "pass:of the store")
        return self.tls_store

    @functools.cached_property
    def node(self):
        node = Node(self.given.target, self.folder / "node", self.port, self.server_properties(self.port), shards=self.shards)
        node.start()
        for name, password in PASSWORDS.items():
            for mechanism in ("SCRAM-SHA-256", "SCRAM-SHA-512"):
                self.tools.run("kafka-configs", "--bootstrap-server", node.bootstrap, "--alter", "--entity-type", "users", "--entity-name", name,
                               "--add-config", f"{mechanism}=[iterations=4096,password={password}]").ok()
        return node

    def at(self, listener):
        self.node  # is running
        return f"localhost:{self.port + {'PLAINTEXT': 0, 'SASL': 3, 'SECURE': 4, 'TLS': 5, 'SHORT': 6}[listener]}"

    def security(self, protocol, mechanism=None, user="alice", password=None):
        from harness.clients import Security
        return Security(protocol, ca=self.certificates.certificate if protocol.endswith("SSL") else None, mechanism=mechanism,
                        username=mechanism and user, password=mechanism and (password or PASSWORDS[user]))

    def command(self, tool, *words, listener, security):
        """Runs one of Kafka's tools as the client that `security` describes."""
        properties = self.folder / "client.properties"
        properties.write_text("".join(f"{key}={value}\n" for key, value in
                                      {**security.for_java(), "default.api.timeout.ms": "10000", "request.timeout.ms": "9000"}.items()))
        return self.tools.run(tool, "--bootstrap-server", self.at(listener), "--command-config", properties, *words)

    def moldau(self, *words, listener, settings):
        """Runs the moldau command with these client properties."""
        properties = self.folder / "moldau.properties"
        properties.write_text("".join(f"{key}={value}\n" for key, value in settings.items()))
        return subprocess.run([moldau_binary(), *words, "-b", self.at(listener), "-C", properties], capture_output=True, text=True, timeout=60)

    def answers_without_login(self, listener):
        """Whether Metadata is answered on a new connection."""
        host, port = self.at(listener).split(":")
        with socket.create_connection((host, int(port)), timeout=5) as connection:
            connection.sendall(bytes.fromhex("0000000e0003000100000007ffff00000000"))
            connection.settimeout(5)
            return connection.recv(1) != b""

    def close(self):
        if "node" in self.__dict__:
            self.node.kill()
        self.at_end.close()
        super().close()


if __name__ == "__main__":
    suite.main("security", World, __doc__, port=30700, modules=("logins", "tls", "mistakes", "first_node", "planted", "among_nodes", "identity"),
               options={"--target": {"choices": ("moldau", "kafka"), "default": "moldau"}})
