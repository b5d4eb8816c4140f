"""Where a case of pytest keeps its files, and how to repeat it. tests/conftest.py and tests/report share it."""
import re
import shlex


def folder_of(results, node_id):
    return results / re.sub(r"[^\w/.-]+", "-", node_id.replace(".py::", "/")).strip("-")


def command_of(node_id, options=()):
    return shlex.join(["./dev", "test", f"tests/{node_id}", *options])
