"""Runs commands for the tests of packages."""
import os
import subprocess


def run(*words, environment=None, seconds=300, **options):
    """Returns what a command prints. Raises an AssertionError with all of its output if it fails."""
    words = [str(word) for word in words]
    ended = subprocess.run(words, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                           timeout=seconds, env={**os.environ, **(environment or {})}, **options)
    assert ended.returncode == 0, f"{' '.join(words)[:300]} ended with code {ended.returncode}:\n{ended.stdout[-3000:]}"
    return ended.stdout
