"""Runs commands for the packaging tests."""
import atexit
import functools
import os
import pathlib
import shutil
import subprocess
import tempfile


@functools.cache
def build_directory():
    """Holds the packages that the tests of this process share."""
    directory = tempfile.mkdtemp(prefix="moldau-packages-")
    atexit.register(shutil.rmtree, directory)
    return pathlib.Path(directory)


def run(*args, environment=None, seconds=300, **options):
    """Returns a command's output. If it fails, raises an AssertionError that includes the output."""
    args = [str(arg) for arg in args]
    result = subprocess.run(args, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, errors="replace",
                            timeout=seconds, env={**os.environ, **(environment or {})}, **options)
    assert result.returncode == 0, f"{' '.join(args)[:300]} exited with code {result.returncode}:\n{result.stdout[-3000:]}"
    return result.stdout
