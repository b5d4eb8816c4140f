"""Calls the console API on `world.node`."""
import json
import urllib.error
import urllib.request

from tests.harness.checks import TIMEOUT, equal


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
