"""No secret leaves the node, but to those who log in with it."""
import urllib.request

from harness.runner import case, check, equal


@case("secrets: no password or key appears in a log, an error, a metric or a described configuration")
def planted_secrets(world):
    node = world.node
    secrets = [*world.passwords.values(), "wrong-but-secret"]
    key = world.server_key.read_text().splitlines()[1]
    world.command("kafka-topics", "--list", listener="SASL", security=world.security("SASL_PLAINTEXT", "PLAIN", "alice", "wrong-but-secret"))
    said = [node.log_file.read_text()]
    for words in (("--entity-type", "brokers", "--entity-name", "1", "--all"), ("--entity-type", "users")):
        said.append(world.tools.run("kafka-configs", "--bootstrap-server", node.bootstrap, "--describe", *words).ok())
    if node.target == "moldau":
        with urllib.request.urlopen(f"http://127.0.0.1:{world.port + 2}/metrics") as answer:
            said.append(answer.read().decode())
    check("sasl.jaas.config" in said[1], "the configuration is not described")
    found = [(secret, n) for n, text in enumerate(said) for secret in (*secrets, key) if secret in text]
    equal(found, [], "secrets, and where they were found")
