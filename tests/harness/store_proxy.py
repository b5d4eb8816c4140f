"""StoreProxy: an HTTP proxy on the loopback interface, between nodes and an S3Server (object_stores.py)."""
import collections
import contextlib
import fcntl
import os
import socket
import threading
import time

PIPE_BYTES = 1 << 20
FULL = b"<Error><Code>XMinioStorageFull</Code><Message>The store is full.</Message></Error>"


class StoreProxy:
    """Takes the ten ports of one node, and serves until the world ends. These attributes may be set at any time:

    delay_seconds  added to each request
    is_down        each request's connection is closed without a response
    is_full        each PUT gets the status 507

    `requests` counts the requests by method, including those that fail. `bytes` counts the bytes of relayed request and
    response bodies by method. Listings count as "LIST", not as "GET". A response is counted before the client has it.
    """

    def __init__(self, world, store, delay_seconds=0):
        self.store, self.port = store, next(world.node_ports)
        self.endpoint = f"http://127.0.0.1:{self.port}"
        self.delay_seconds, self.is_down, self.is_full = delay_seconds, False, False
        self.requests, self.bytes, self.lock = collections.Counter(), collections.Counter(), threading.Lock()
        self.listener = world.enter_context(socket.create_server(("127.0.0.1", self.port), backlog=256))
        world.callback(self.listener.shutdown, socket.SHUT_RDWR)  # ends accept()
        threading.Thread(target=self.accept, daemon=True).start()

    def settings(self):
        """The store's node settings, with the proxy as the endpoint."""
        return {**self.store.settings(), "moldau.remote.store.endpoint": self.endpoint}

    def reset_counts(self):
        with self.lock:
            self.requests.clear()
            self.bytes.clear()

    def count(self, counter, method, amount):
        with self.lock:
            counter[method] += amount

    def accept(self):
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=self.serve, args=[self.listener.accept()[0]], daemon=True).start()

    def serve(self, accepted):
        with contextlib.suppress(OSError), Peer(accepted) as client:
            with Peer(socket.create_connection(("127.0.0.1", self.store.port))) as server:
                while self.exchange(client, server):
                    pass

    def exchange(self, client, server):
        """Relays one request and its response. Returns whether the connections remain usable."""
        line, headers, head = client.read_head()
        method, size = line.split()[0], int(headers.get("content-length", 0))
        method = "LIST" if method == "GET" and "list-type=" in line else method
        self.count(self.requests, method, 1)
        time.sleep(self.delay_seconds)
        if self.is_down:
            return False
        if "expect" in headers:
            client.socket.sendall(b"HTTP/1.1 100 Continue\r\n\r\n")
        if self.is_full and method == "PUT":
            with open(os.devnull, "wb") as nowhere:
                client.relay(size, nowhere)
            client.socket.sendall(b"HTTP/1.1 507 Insufficient Storage\r\nContent-Length: %d\r\n\r\n%s" % (len(FULL), FULL))
            return True
        server.socket.sendall(head)
        client.relay(size, server.socket)
        self.count(self.bytes, method, size)

        line, headers, head = server.read_head()
        client.socket.sendall(head)
        if method != "HEAD" and headers.get("transfer-encoding") == "chunked":
            self.relay_chunks(method, server, client)
        elif method != "HEAD":
            size = int(headers.get("content-length", 0))
            self.count(self.bytes, method, size)
            server.relay(size, client.socket)
        return headers.get("connection") != "close"

    def relay_chunks(self, method, server, client):
        size = None
        while size != 0:
            line = server.read_until(b"\r\n")
            size = int(line.partition(b";")[0], 16)
            self.count(self.bytes, method, size)
            client.socket.sendall(line)
            server.relay(size + len(b"\r\n"), client.socket)


class Peer(contextlib.AbstractContextManager):
    """One connection. Bodies move through a pipe with splice(2), so they are never copied into Python."""

    def __init__(self, connected):
        self.socket, (self.pipe_output, self.pipe_input) = connected, os.pipe()
        connected.settimeout(None)
        connected.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        with contextlib.suppress(PermissionError):  # above the user's limit
            fcntl.fcntl(self.pipe_input, fcntl.F_SETPIPE_SZ, PIPE_BYTES)

    def __exit__(self, *unused):
        self.socket.close()
        os.close(self.pipe_output)
        os.close(self.pipe_input)

    def read_until(self, end):
        """Reads up to and including `end`, and no further."""
        text = b""
        while not text.endswith(end):
            waiting = self.socket.recv(4096, socket.MSG_PEEK)
            if not waiting:
                raise ConnectionResetError
            position = (text + waiting).find(end)
            text += self.socket.recv(len(waiting) if position < 0 else position + len(end) - len(text))
        return text

    def read_head(self):
        """Returns the first line, the headers with lower-case names, and the bytes to relay, which lack Expect."""
        lines = self.read_until(b"\r\n\r\n").decode("latin-1").split("\r\n")
        headers = {name.lower(): value.strip() for name, _, value in (line.partition(":") for line in lines[1:-2])}
        relayed = "\r\n".join(line for line in lines if not line.lower().startswith("expect:"))
        return lines[0], headers, relayed.encode("latin-1")

    def relay(self, size, destination):
        while size > 0:
            piped = os.splice(self.socket.fileno(), self.pipe_input, min(size, PIPE_BYTES))
            if piped == 0:
                raise ConnectionResetError
            size -= piped
            while piped > 0:
                piped -= os.splice(self.pipe_output, destination.fileno(), piped)
