"""Runs a background program alongside the node."""
import contextlib
import signal
import subprocess

from tests.harness.checks import TIMEOUT


@contextlib.contextmanager
def daemon(directory, *command, stop=signal.SIGTERM):
    """Runs a program in `directory` until the block exits. If the block fails, the error includes the tail of the
    program's output.
    """
    log = directory / "output.log"
    with open(log, "wb") as output:
        process = subprocess.Popen(list(map(str, command)), cwd=directory, stdin=subprocess.DEVNULL, stdout=output,
                                   stderr=output)
    try:
        yield process
    except Exception as error:
        status = f"exited with code {process.returncode}" if process.poll() is not None else "is still running"
        tail = "\n".join(log.read_text(errors="replace").splitlines()[-20:])
        raise AssertionError(f"{error}\n{command[0]} {status}; its output:\n{tail}") from error
    finally:
        process.send_signal(stop)
        try:
            process.wait(TIMEOUT)
        except subprocess.TimeoutExpired:
            process.kill()
            process.wait()
