"""No secret leaves the node, but to those who log in with it."""
from tests.harness.checks import check, equal


def test_planted_secrets(world):
    """No password or key appears in a log, an error, a metric or a described configuration."""
    node = world.node
    secrets = [*world.passwords.values(), "wrong-but-secret"]
    key = world.server_key.read_text().splitlines()[1]
    world.command("kafka-topics", "--list", listener="SASL", security=world.security("SASL_PLAINTEXT", "PLAIN", "alice", "wrong-but-secret"))
    for mechanism in ("PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"):
        done = world.moldau("topic", "list", listener="SECURE", settings=world.security("SASL_SSL", mechanism).for_java())
        equal(done.returncode, 0, f"the exit code with {mechanism}: {done.stderr}")
    said = [node.log_file.read_text()]
    for words in (("--entity-type", "brokers", "--entity-name", "1", "--all"), ("--entity-type", "users")):
        said.append(world.tools.run("kafka-configs", "--bootstrap-server", node.bootstrap, "--describe", *words).ok())
    if node.target == "moldau":
        said.append(node.http("/metrics"))
    check("sasl.jaas.config" in said[1], "the configuration is not described")
    found = [(secret, n) for n, text in enumerate(said) for secret in (*secrets, key) if secret in text]
    equal(found, [], "secrets, and where they were found")
