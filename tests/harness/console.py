"""Calls the API of the console of `world.node`."""
import json
import urllib.error
import urllib.request

from tests.harness.checks import TIMEOUT, equal


def ask(world, path, method="GET", body=None, headers=None):
    """Returns the status and the answer."""
    request = urllib.request.Request(f"http://127.0.0.1:{world.node.port + 2}/api/{path}", method=method, data=body and json.dumps(body).encode(),
                                     headers={"X-Moldau": "1"} if headers is None else headers)
    try:
        with urllib.request.urlopen(request, timeout=TIMEOUT) as answer:
            return answer.status, json.load(answer)
    except urllib.error.HTTPError as error:
        return error.code, json.load(error)


def ok(answer):
    equal(answer[0], 200, f"the status of {answer[1]}")
    return answer[1]
