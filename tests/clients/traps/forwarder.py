"""A TCP forwarder that records what clients send."""
import contextlib
import select
import socket
import struct
import threading

PRODUCE = 0


def shut_down(channel):
    with contextlib.suppress(OSError):  # it may be closed already
        channel.shutdown(socket.SHUT_RDWR)


class Connection:
    def __init__(self, client):
        self.client, self.sent = client, bytearray()
        self.is_closed_by_broker = self.is_muted = False

    def api_keys(self):
        """Returns the API key of each request."""
        data, position, keys = bytes(self.sent), 0, []
        while position + 6 <= len(data):
            size, key = struct.unpack_from(">ih", data, position)
            keys.append(key)
            position += 4 + size
        return keys


class Forwarder:
    """Forwards connections from `port` to `target_port`, which may change at any time, until the world ends.

    While `withholds_acks` is set, a Produce request arrives, and its connection gets no more responses.
    """

    def __init__(self, world, port, target_port=None):
        self.target_port, self.connections, self.withholds_acks = target_port, [], False
        self.listener = world.enter_context(socket.create_server(("127.0.0.1", port)))
        world.callback(shut_down, self.listener)
        threading.Thread(target=self.accept, daemon=True).start()

    def disconnect(self):
        for connection in list(self.connections):
            shut_down(connection.client)

    def refuse(self):
        """Closes the port and all connections."""
        shut_down(self.listener)
        self.disconnect()

    def accept(self):
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=self.forward, args=[self.listener.accept()[0]], daemon=True).start()

    def forward(self, client):
        connection = Connection(client)
        self.connections.append(connection)
        with contextlib.suppress(OSError), client, socket.create_connection(("127.0.0.1", self.target_port)) as broker:
            while True:
                source = select.select([client, broker], [], [])[0][0]
                if not (data := source.recv(65536)):
                    connection.is_closed_by_broker = source is broker
                    return
                if source is client:
                    connection.sent += data
                    connection.is_muted |= self.withholds_acks and connection.api_keys()[-1:] == [PRODUCE]
                    broker.sendall(data)
                elif not connection.is_muted:
                    client.sendall(data)
