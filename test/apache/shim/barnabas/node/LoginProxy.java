package barnabas.node;

import java.io.Closeable;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.util.function.Supplier;
import org.apache.kafka.common.message.SaslAuthenticateRequestData;
import org.apache.kafka.common.message.SaslHandshakeRequestData;
import org.apache.kafka.common.requests.SaslAuthenticateRequest;
import org.apache.kafka.common.requests.SaslHandshakeRequest;

/** Accepts plaintext connections, logs each in to a SASL listener as the current user, and then copies the bytes in both directions. */
final class LoginProxy implements Closeable {
    static final String PASSWORD = "test";

    private final ServerSocket server;
    private final int target;
    private final Supplier<String> user;

    LoginProxy(int port, int target, Supplier<String> user) {
        this.target = target;
        this.user = user;
        try {
            server = new ServerSocket(port, 100, InetAddress.getLoopbackAddress());
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        inBackground(this::accept);
    }

    private void accept() throws IOException {
        while (true) {
            Socket client = server.accept();
            inBackground(() -> serve(client));
        }
    }

    private void serve(Socket client) throws IOException {
        try (client; Socket node = new Socket("localhost", target)) {
            client.setTcpNoDelay(true);
            node.setTcpNoDelay(true);
            logIn(node);
            inBackground(() -> copy(client, node));
            copy(node, client);
        }
    }

    private void logIn(Socket node) throws IOException {
        byte[] credentials = ("\0" + user.get() + "\0" + PASSWORD).getBytes(StandardCharsets.UTF_8);
        Wire.exchange(node, new SaslHandshakeRequest(new SaslHandshakeRequestData().setMechanism("PLAIN"), (short) 1));
        Wire.exchange(node, new SaslAuthenticateRequest(new SaslAuthenticateRequestData().setAuthBytes(credentials), (short) 1));
    }

    private static void copy(Socket from, Socket to) throws IOException {
        try (to) {
            from.getInputStream().transferTo(to.getOutputStream());
        }
    }

    @Override
    public void close() {
        try {
            server.close();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private interface SocketWork {
        void run() throws IOException;
    }

    private static void inBackground(SocketWork work) {
        Thread thread = new Thread(() -> {
            try {
                work.run();
            } catch (IOException | RuntimeException closed) {
                // A closed socket is how each of these threads ends, and the client sees its connection close.
            }
        }, "login-proxy");
        thread.setDaemon(true);
        thread.start();
    }
}
