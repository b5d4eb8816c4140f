"""A pytest test's artifact directory and rerun command. Shared by tests/conftest.py and tests/report."""
import re
import shlex


def artifact_directory_of(results, node_id):
    return results / re.sub(r"[^\w/.-]+", "-", node_id.replace(".py::", "/")).strip("-")


def command_of(node_id, options=()):
    return shlex.join(["./dev", "test", f"tests/{node_id}", *options])
