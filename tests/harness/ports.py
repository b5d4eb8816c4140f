"""Reserves blocks of free local ports, safely across concurrent test processes."""
import contextlib
import itertools
import pathlib
import socket

BLOCK_SIZE = 200
FIRST_PORT = 10_000
# Start of the ephemeral port range. The source port of an outgoing connection cannot be used for a listener until a
# minute after the connection closes (TIME_WAIT), so nodes must listen below this range.
FIRST_EPHEMERAL_PORT = int(pathlib.Path("/proc/sys/net/ipv4/ip_local_port_range").read_text().split()[0])

BLOCKS = range(FIRST_PORT, FIRST_EPHEMERAL_PORT - BLOCK_SIZE, BLOCK_SIZE)
# Round-robin, so that a client that outlives its test does not connect to the next test's nodes.
CANDIDATES = itertools.cycle(BLOCKS)


def is_free(port):
    try:
        socket.create_server(("", port)).close()
    except OSError:
        return False
    return True


@contextlib.contextmanager
def reserved_block():
    """Yields the first of BLOCK_SIZE consecutive free ports."""
    for first in itertools.islice(CANDIDATES, len(BLOCKS)):
        # An abstract socket name (unix(7)) acts as a lock that is released when the process exits.
        with socket.socket(socket.AF_UNIX) as lock:
            try:
                lock.bind(f"\0moldau-test-ports-{first}")
            except OSError:
                continue
            if all(map(is_free, range(first, first + BLOCK_SIZE))):
                yield first
                return
    raise RuntimeError(f"no {BLOCK_SIZE} consecutive ports between {FIRST_PORT} and {FIRST_EPHEMERAL_PORT} are free; "
                       "net.ipv4.ip_local_port_range must begin above them")
