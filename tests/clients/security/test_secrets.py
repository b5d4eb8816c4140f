"""The node never discloses a secret."""
from tests.harness.checks import check, equal


def test_planted_secrets(world):
    """No password or key appears in a log, an error, a metric or a described configuration."""
    node = world.node
    secrets = [*world.passwords.values(), "wrong-but-secret"]
    key = world.server_key.read_text().splitlines()[1]
    world.command("kafka-topics", "--list", listener="SASL", security=world.security("SASL_PLAINTEXT", "PLAIN", "alice", "wrong-but-secret"))
    for mechanism in ("PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"):
        result = world.moldau("topic", "list", listener="SECURE", settings=world.security("SASL_SSL", mechanism).for_java())
        equal(result.returncode, 0, f"the exit code with {mechanism}: {result.stderr}")
    outputs = [node.log_file.read_text()]
    for args in (("--entity-type", "brokers", "--entity-name", "1", "--all"), ("--entity-type", "users")):
        outputs.append(world.tools.run("kafka-configs", "--bootstrap-server", node.bootstrap, "--describe", *args).ok())
    if node.target == "moldau":
        outputs.append(node.http("/metrics"))
    check("sasl.jaas.config" in outputs[1], "the configuration is not described")
    found = [(secret, n) for n, text in enumerate(outputs) for secret in (*secrets, key) if secret in text]
    equal(found, [], "secrets, and where they were found")
