"""Runs commands for the packaging tests."""
import os
import subprocess


def run(*args, environment=None, seconds=300, **options):
    """Returns a command's output. If it fails, raises an AssertionError that includes the output."""
    args = [str(arg) for arg in args]
    result = subprocess.run(args, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                            timeout=seconds, env={**os.environ, **(environment or {})}, **options)
    assert result.returncode == 0, f"{' '.join(args)[:300]} exited with code {result.returncode}:\n{result.stdout[-3000:]}"
    return result.stdout
