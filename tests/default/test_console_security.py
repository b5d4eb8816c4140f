"""The console's API for ACLs, users and quotas acts with the rights of the logged-in user, and warns of lockouts."""
import pytest

from tests.harness.checks import check, equal, eventually
from tests.harness.console import call_api, log_in, ok, start_secured_node

pytestmark = pytest.mark.moldau_only("Apache Kafka has no HTTP port")

ALTER_CLUSTER = {"principal": "User:ann", "resource_type": "Cluster", "resource": "kafka-cluster", "pattern": "literal", "permission": "allow",
                 "host": "*", "operations": ["Alter"]}


def with_ann(world):
    """Returns the request headers of the super user and of ann, who has no ACLs."""
    start_secured_node(world)
    admin = log_in(world, "admin")
    ok(call_api(world, "users", "POST", {"user": "ann", "password": "secret"}, admin))
    return admin, log_in(world, "ann")


def expect_list(world, path, headers, expected, of=lambda entry: entry):
    eventually(lambda: (response := call_api(world, path, headers=headers))[0] == 200 and sorted(map(of, response[1]), key=str) == expected,
               f"the {path} are {expected}")


def test_a_user_without_acls_can_change_nothing(world):
    admin, ann = with_ann(world)
    for method, path, body in (("GET", "acls", None), ("GET", "users", None), ("GET", "quotas", None),
                               ("POST", "acls", {"principal": "ann", "cluster": True, "operations": ["All"], "confirmed": True}),
                               ("DELETE", "acls", {**ALTER_CLUSTER, "confirmed": True}),
                               ("POST", "users", {"user": "bob", "password": "x"}), ("DELETE", "users", {"user": "bob"}),
                               ("PATCH", "quotas", {"entity": {"user": "bob"}, "quotas": {"producer_byte_rate": 1000}})):
        status, response = call_api(world, path, method, body, ann)
        check(status == 409 and "CLUSTER_AUTHORIZATION_FAILED" in response["error"], f"{method} {path}: {response}")
    equal(ok(call_api(world, "health", headers=ann)), {"brokers": 1, "down": [], "unresponsive": [], "has_controller": None}, "the health")
    equal(ok(call_api(world, "acls", headers=admin)), [], "the ACLs")


def test_acls(world):
    admin, ann = with_ann(world)
    ok(call_api(world, "acls", "POST", {"principal": "ann", "cluster": True, "operations": ["Alter"]}, admin))
    expect_list(world, "acls", ann, ["Alter"], lambda acl: acl["operation"])
    ok(call_api(world, "acls", "POST", {"principal": "bob", "consumer": True, "topic": "a.", "group": "g", "prefix": True}, ann))
    ok(call_api(world, "acls", "DELETE", {**ALTER_CLUSTER, "principal": "User:bob", "resource_type": "Topic", "resource": "a.", "pattern": "prefix",
                                          "operations": ["Describe"]}, ann))
    for method, body in (("DELETE", ALTER_CLUSTER), ("POST", {"principal": "*", "cluster": True, "deny": True, "operations": ["All"]})):
        check("could not undo" in ok(call_api(world, "acls", method, body, ann))["lockouts"][-1], f"no warning for {method}")
    for body in ({"principal": "bob", "topic": "a b", "operations": ["Read"]}, {"principal": "bob", "group": "g", "operations": ["Write"]},
                 {"principal": "bob", "topic": "t", "operations": [7]}, {"principal": "x" * 40_000, "topic": "t", "producer": True}):
        equal(call_api(world, "acls", "POST", body, ann)[0], 400, str(body)[:80])
    expect_list(world, "acls", ann, [("a.", "Read"), ("g", "Read"), ("kafka-cluster", "Alter")], lambda acl: (acl["resource"], acl["operation"]))
    ok(call_api(world, "acls", "DELETE", {**ALTER_CLUSTER, "confirmed": True}, ann))
    eventually(lambda: call_api(world, "acls", headers=ann)[0] == 409, "ann is locked out, as predicted")


def test_users(world):
    admin, ann = with_ann(world)
    expect_list(world, "users", admin, [{"user": "ann", "mechanisms": ["SCRAM-SHA-256", "SCRAM-SHA-512"]}])
    check("logged in" in ok(call_api(world, "users", "DELETE", {"user": "ann"}, ann))["lockouts"][0], "no warning for the user's own account")
    ok(call_api(world, "users", "DELETE", {"user": "ann"}, admin))
    expect_list(world, "users", admin, [])
    eventually(lambda: call_api(world, "topics", headers=ann)[0] == 401, "the deleted user must log in again")
    equal(call_api(world, "users", "DELETE", {"user": "ann"}, admin)[0], 400, "deleting a missing user")


def test_quotas(world):
    entity = {"user": "ann", "client-id": None}
    ok(call_api(world, "quotas", "PATCH", {"entity": entity, "quotas": {"producer_byte_rate": 5_000_000, "request_percentage": 12.5}}))
    ok(call_api(world, "quotas", "PATCH", {"entity": entity, "quotas": {"producer_byte_rate": None}}))
    check(ok(call_api(world, "quotas", "PATCH", {"entity": {"ip": None}, "quotas": {"connection_creation_rate": 0}}))["lockouts"], "no warning")
    expect_list(world, "quotas", None, [{"entity": entity, "quotas": {"request_percentage": 12.5}}])
    for body, status in (({"entity": {}, "quotas": {"producer_byte_rate": 1}}, 400), ({"entity": entity, "quotas": {"producer_byte_rate": "1"}}, 400),
                         ({"entity": entity, "quotas": {"speed": 1}}, 409), ({"entity": entity, "quotas": {"producer_byte_rate": -1}}, 409)):
        equal(call_api(world, "quotas", "PATCH", body)[0], status, body)
