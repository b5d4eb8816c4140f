"""ACLs: kafka-acls manages them as on Apache Kafka, and denied clients get authorization errors."""


AUTHORIZER = {"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer", "allow.everyone.if.no.acl.found": "true"}


def test_manage(world):
    """kafka-acls adds, lists and removes ACLs, which take effect immediately."""
    world.node = world.start_node(AUTHORIZER)
    with world.transcript("acls") as t:
        def acls(*args):
            t.run("kafka-acls", *args, ordered=False)

        # The first cluster ACL denies all other principals, including the nodes.
        acls("--add", "--allow-principal", "User:ANONYMOUS", "--operation", "all", "--cluster")
        acls("--add", "--allow-principal", "User:ann", "--producer", "--topic", "orders", "--transactional-id", "t")
        acls("--add", "--allow-principal", "User:bob", "--consumer", "--topic", "ord", "--group", "g", "--resource-pattern-type", "prefixed")
        acls("--add", "--deny-principal", "User:eve", "--deny-host", "10.1.0.0/16", "--operation", "all", "--topic", "*")
        acls("--add", "--allow-principal", "Group:ops", "--operation", "AlterConfigs", "--cluster")
        acls("--add", "--allow-principal", "User:ann", "--operation", "read", "--topic", "orders", "--allow-host", "10.0.0.1")
        acls("--list")
        acls("--list", "--topic", "orders", "--resource-pattern-type", "match")
        acls("--list", "--principal", "User:bob")
        acls("--remove", "--force", "--allow-principal", "User:ann", "--operation", "read", "--topic", "orders", "--allow-host", "10.0.0.1")
        acls("--remove", "--force", "--topic", "ord", "--resource-pattern-type", "prefixed")
        acls("--remove", "--force", "--allow-principal", "Group:ops", "--operation", "AlterConfigs", "--cluster")
        acls("--list")
        t.run("kafka-topics", "--create", "--topic", "secret")
        acls("--add", "--deny-principal", "User:ANONYMOUS", "--operation", "read", "--topic", "secret")
        t.run("kafka-console-consumer", "--topic", "secret", "--from-beginning", "--timeout-ms", "120000", keep="AuthorizationException")
        t.run("kafka-console-producer", "--topic", "secret", stdin="x\n", keep="AuthorizationException")
