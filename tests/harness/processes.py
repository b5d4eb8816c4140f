"""Finds the processes that a test started, including orphans, by a marker variable in their environment."""
import contextlib
import os
import pathlib
import signal
import uuid

VARIABLE = "MOLDAU_TEST_CASE"


@contextlib.contextmanager
def kill_on_exit(variable=VARIABLE):
    """On exit, kills all processes that were started in the block and are still running. Nested blocks need different variables."""
    os.environ[variable] = mark = uuid.uuid4().hex
    try:
        yield
    finally:
        del os.environ[variable]
        for environment in pathlib.Path("/proc").glob("[0-9]*/environ"):
            with contextlib.suppress(OSError):
                if f"{variable}={mark}".encode() in environment.read_bytes():
                    os.kill(int(environment.parent.name), signal.SIGKILL)
