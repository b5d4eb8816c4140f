"""Reserves blocks of free ports on this machine, also against other test processes."""
import contextlib
import itertools
import pathlib
import socket

BLOCK_SIZE = 200
FIRST_PORT = 10_000
# The kernel takes the local ports of outgoing connections from here on. One of those blocks a listener, even for a minute
# after it was closed, so nodes must listen below.
FIRST_OUTGOING_PORT = int(pathlib.Path("/proc/sys/net/ipv4/ip_local_port_range").read_text().split()[0])

BLOCKS = range(FIRST_PORT, FIRST_OUTGOING_PORT - BLOCK_SIZE, BLOCK_SIZE)
# In turn, so that a client that outlives its case does not meet the nodes of the next one.
CANDIDATES = itertools.cycle(BLOCKS)


def is_free(port):
    try:
        socket.create_server(("", port)).close()
    except OSError:
        return False
    return True


@contextlib.contextmanager
def reserved_block():
    """Yields the first of BLOCK_SIZE ports on which nobody listens."""
    for first in itertools.islice(CANDIDATES, len(BLOCKS)):
        # A name in the abstract namespace (unix(7)) is a lock that ends with its process.
        with socket.socket(socket.AF_UNIX) as lock:
            try:
                lock.bind(f"\0moldau-test-ports-{first}")
            except OSError:
                continue
            if all(map(is_free, range(first, first + BLOCK_SIZE))):
                yield first
                return
    raise RuntimeError(f"no {BLOCK_SIZE} consecutive ports between {FIRST_PORT} and {FIRST_OUTGOING_PORT} are free; "
                       "net.ipv4.ip_local_port_range must begin above them")
