"""Runs a program that a case needs beside the node."""
import contextlib
import signal
import subprocess

from tests.harness.checks import TIMEOUT


@contextlib.contextmanager
def daemon(folder, *command, stop=signal.SIGTERM):
    """Runs a program in the folder until the block ends. If that fails, the error has the last lines of its output."""
    log = folder / "output.log"
    with open(log, "wb") as output:
        process = subprocess.Popen(list(map(str, command)), cwd=folder, stdin=subprocess.DEVNULL, stdout=output,
                                   stderr=output)
    try:
        yield process
    except Exception as error:
        ended = f"ended with code {process.returncode}" if process.poll() is not None else "runs"
        said = "\n".join(log.read_text(errors="replace").splitlines()[-20:])
        raise AssertionError(f"{error}\n{command[0]} {ended}; it said:\n{said}") from error
    finally:
        process.send_signal(stop)
        try:
            process.wait(TIMEOUT)
        except subprocess.TimeoutExpired:
            process.kill()
            process.wait()
