"""An HTTP server in the test's process that responds with the result of a function."""
import contextlib
import http.server
import json
import ssl
import threading


@contextlib.contextmanager
def web_server(port, respond, certificate=None):
    """Yields the server's URL. With an IssuedCertificate, it uses TLS.

    `respond` takes a BaseHTTPRequestHandler and returns the status and the body: bytes, or a value to send as JSON. If
    it returns None, the connection is closed after whatever it has written itself.
    """
    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            with contextlib.suppress(OSError):  # the client has given up
                if response := respond(self):
                    body = response[1] if isinstance(response[1], bytes) else json.dumps(response[1]).encode()
                    self.send_response(response[0])
                    self.send_header("Content-Type", "application/json")
                    self.send_header("Content-Length", str(len(body)))
                    self.end_headers()
                    self.wfile.write(body)

        do_POST = do_GET

        def log_message(self, *unused):
            pass

    with http.server.ThreadingHTTPServer(("127.0.0.1", port), Handler) as server:
        if certificate:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(certificate.both)
            server.socket = context.wrap_socket(server.socket, server_side=True)
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        try:
            yield f"{'https' if certificate else 'http'}://127.0.0.1:{port}"
        finally:
            server.shutdown()
