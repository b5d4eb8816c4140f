// LoginRelay: accepts plaintext connections, authenticates each to the node with SASL/PLAIN, and then proxies bytes in
// both directions.
package moldau;

import java.io.*;
import java.net.*;
import java.util.Queue;
import java.util.concurrent.*;
import org.apache.kafka.common.message.*;
import org.apache.kafka.common.requests.*;
import org.apache.kafka.server.IntegrationTestUtils;

final class LoginRelay {
    static final String PASSWORD = "relay";

    private final ExecutorService threads = Executors.newCachedThreadPool();
    private final Queue<Closeable> sockets = new ConcurrentLinkedQueue<>();

    LoginRelay(int port, int nodePort, String user) throws IOException {
        ServerSocket listener = new ServerSocket(port, 100, InetAddress.getLoopbackAddress());
        sockets.add(listener);
        threads.submit(() -> {
            while (true) {
                Socket client = listener.accept();
                sockets.add(client);
                threads.submit(() -> serve(client, nodePort, user));
            }
        });
    }

    private Void serve(Socket client, int nodePort, String user) throws IOException {
        try (client; Socket node = new Socket(InetAddress.getLoopbackAddress(), nodePort)) {
            sockets.add(node);
            client.setTcpNoDelay(true);
            node.setTcpNoDelay(true);
            IntegrationTestUtils.sendAndReceive(new SaslHandshakeRequest(new SaslHandshakeRequestData().setMechanism("PLAIN"), (short) 1), node);
            var login = new SaslAuthenticateRequestData().setAuthBytes(("\0" + user + "\0" + PASSWORD).getBytes());
            IntegrationTestUtils.sendAndReceive(new SaslAuthenticateRequest(login, (short) 1), node);
            threads.submit(() -> {
                try (node) {
                    return client.getInputStream().transferTo(node.getOutputStream());
                }
            });
            node.getInputStream().transferTo(client.getOutputStream());
            return null;
        }
    }

    /** Waits for its threads, because the test kits fail any test that leaks a thread. */
    void close() {
        try {
            threads.shutdown();
            do {
                for (Closeable socket : sockets) socket.close();
            } while (!threads.awaitTermination(10, TimeUnit.MILLISECONDS));
        } catch (IOException | InterruptedException error) {
            throw new IllegalStateException(error);
        }
    }
}
