"""A node reports a hung shard and fails its liveness probe."""
import contextlib
import ctypes
import os
import urllib.error

import pytest

from tests.harness.checks import check, equal, eventually

pytestmark = pytest.mark.moldau_only("Apache Kafka has no HTTP port")

PTRACE_DETACH, PTRACE_SEIZE, PTRACE_INTERRUPT = 17, 0x4206, 0x4207


@contextlib.contextmanager
def stopped_thread(thread):
    """Stops a single thread with ptrace; SIGSTOP would stop the whole process."""
    libc = ctypes.CDLL(None, use_errno=True)

    def ptrace(request):
        equal(libc.ptrace(request, thread, None, None), 0, f"ptrace, with errno {ctypes.get_errno()}")

    ptrace(PTRACE_SEIZE)
    ptrace(PTRACE_INTERRUPT)
    os.waitpid(thread, 0)
    try:
        yield
    finally:
        ptrace(PTRACE_DETACH)


def probe(node, path):
    try:
        return 200, node.http(path)
    except urllib.error.HTTPError as error:
        return error.code, error.read().decode()


def test_hung_shard(world):
    node = world.node
    with stopped_thread(node.process.pid):  # the first thread is shard 0
        eventually(lambda: "failed: shard 0 has not responded" in probe(node, "/health")[1], "/health reports the shard")
        equal((probe(node, "/health")[0], probe(node, "/ready")[0]), (503, 503), "health and readiness")
        check(node.metric("moldau_hung_shards") >= 1, "moldau_hung_shards does not count the shard")
        eventually(lambda: "shard 0 has not responded" in node.output(), "the log reports the shard")
    eventually(lambda: probe(node, "/health") == (200, "ok\n"), "the node is healthy again")
