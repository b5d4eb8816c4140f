"""Assertions, and waits for a condition."""
import time

# Seconds after which every wait, request and command gives up. It only ends a case that hangs: on a busy machine, too,
# no case comes near it. Limits of time belong on the simulator's clock or in bench/.
TIMEOUT = 120


def check(condition, text):
    __tracebackhide__ = True
    if not condition:
        raise AssertionError(text)


def equal(seen, wanted, what):
    __tracebackhide__ = True
    if seen != wanted:
        raise AssertionError(f"{what}:\n  wanted {shortened(wanted)}\n  seen   {shortened(seen)}")


def shortened(value, characters=1500):
    text = repr(value) if not isinstance(value, str) else value
    return text if len(text) <= characters else text[:characters] + f"... ({len(text)} characters)"


def eventually(condition, what, seconds=TIMEOUT):
    """Calls `condition` until its result is true, and returns that result. `what` describes the expected state."""
    __tracebackhide__ = True
    deadline = time.monotonic() + seconds
    while not (result := condition()):
        check(time.monotonic() < deadline, f"not true after {seconds} s: {what}")
        time.sleep(0.1)
    return result


def settle(remaining, seconds=TIMEOUT):
    """Calls `remaining` until it returns nothing. Fails with what it returned last."""
    __tracebackhide__ = True
    deadline = time.monotonic() + seconds
    while left := remaining():
        check(time.monotonic() < deadline, f"after {seconds} s there still is: {shortened(left)}")
        time.sleep(0.1)
