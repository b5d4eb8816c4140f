"""Calls the console API on `world.node`."""
import json
import urllib.error
import urllib.request

from tests.harness.checks import TIMEOUT, equal, eventually


def call_api(world, path, method="GET", body=None, headers=None):
    """Returns the HTTP status and the parsed response body."""
    request = urllib.request.Request(f"http://127.0.0.1:{world.node.port + 2}/api/{path}", method=method, data=body and json.dumps(body).encode(),
                                     headers={"X-Moldau": "1"} if headers is None else headers)
    try:
        with urllib.request.urlopen(request, timeout=TIMEOUT) as response:
            return response.status, json.load(response)
    except urllib.error.HTTPError as error:
        return error.code, json.load(error)


def ok(response):
    equal(response[0], 200, f"the status of {response[1]}")
    return response[1]


def start_secured_node(world):
    """Sets `world.node` to a node with ACLs and logins. Its super user is admin, with the password "secret"."""
    node = world.new_node({"listener.name.plaintext.plain.sasl.jaas.config":
                           'org.apache.kafka.common.security.plain.PlainLoginModule required username="admin" password="secret" user_admin="secret";'},
                          listener_security_protocol_map="PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT", inter_broker_listener_name="PLAINTEXT",
                          sasl_enabled_mechanisms="PLAIN,SCRAM-SHA-512", sasl_mechanism_inter_broker_protocol="PLAIN",
                          authorizer_class_name="org.apache.kafka.metadata.authorizer.StandardAuthorizer", super_users="User:admin;User:ANONYMOUS")
    node.start()
    world.node = node


def log_in(world, user, password="secret"):
    """Returns the request headers of a new session. Waits until the node knows the user."""
    request = urllib.request.Request(f"http://127.0.0.1:{world.node.port + 2}/api/login", headers={"X-Moldau": "1"},
                                     data=json.dumps({"user": user, "password": password}).encode())
    eventually(lambda: call_api(world, "login", "POST", {"user": user, "password": password})[0] == 200, f"{user} can log in")
    with urllib.request.urlopen(request, timeout=TIMEOUT) as response:
        return {"X-Moldau": "1", "Cookie": response.headers["Set-Cookie"].split(";")[0]}
