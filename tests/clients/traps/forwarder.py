"""A TCP forwarder that records what clients send."""
import contextlib
import select
import socket
import struct
import threading


class Connection:
    def __init__(self):
        self.sent = bytearray()
        self.is_closed_by_broker = False

    def api_keys(self):
        """Returns the API key of each request."""
        data, position, keys = bytes(self.sent), 0, []
        while position + 6 <= len(data):
            size, key = struct.unpack_from(">ih", data, position)
            keys.append(key)
            position += 4 + size
        return keys


class Forwarder:
    """Forwards connections from `port` to `target_port`, which may change at any time, until the world ends."""

    def __init__(self, world, port, target_port=None):
        self.target_port, self.connections = target_port, []
        self.listener = world.enter_context(socket.create_server(("127.0.0.1", port)))
        world.callback(self.listener.shutdown, socket.SHUT_RDWR)
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self):
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=self.forward, args=[self.listener.accept()[0]], daemon=True).start()

    def forward(self, client):
        connection = Connection()
        self.connections.append(connection)
        with contextlib.suppress(OSError), client, socket.create_connection(("127.0.0.1", self.target_port)) as broker:
            while True:
                source = select.select([client, broker], [], [])[0][0]
                if not (data := source.recv(65536)):
                    connection.is_closed_by_broker = source is broker
                    return
                if source is client:
                    connection.sent += data
                (broker if source is client else client).sendall(data)
