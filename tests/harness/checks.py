"""Assertions and polling helpers."""
import time

# Timeout in seconds for every wait, request and command. It is only meant to catch hangs: no test comes close to this
# limit, even on a busy machine. Timing assertions belong in the simulator or in bench/.
TIMEOUT = 120


def check(condition, text):
    __tracebackhide__ = True
    if not condition:
        raise AssertionError(text)


def equal(actual, expected, what):
    __tracebackhide__ = True
    if actual != expected:
        raise AssertionError(f"{what}:\n  expected {shortened(expected)}\n  actual   {shortened(actual)}")


def shortened(value, characters=1500):
    text = repr(value) if not isinstance(value, str) else value
    return text if len(text) <= characters else text[:characters] + f"... ({len(text)} characters)"


def eventually(condition, what, seconds=TIMEOUT):
    """Calls `condition` until its result is true, and returns that result. `what` describes the expected state."""
    __tracebackhide__ = True
    deadline = time.monotonic() + seconds
    while not (result := condition()):
        check(time.monotonic() < deadline, f"condition not met within {seconds} s: {what}")
        time.sleep(0.1)
    return result


def settle(remaining, seconds=TIMEOUT):
    """Polls `remaining`, which returns the outstanding problems, until it returns a falsy value. On timeout, fails
    with the last problems returned.
    """
    __tracebackhide__ = True
    deadline = time.monotonic() + seconds
    while left := remaining():
        check(time.monotonic() < deadline, f"still pending after {seconds} s: {shortened(left)}")
        time.sleep(0.1)
