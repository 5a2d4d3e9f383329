package barnabas.node;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.channels.ServerSocketChannel;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.server.ServerSocketFactory;

/** The ports of one node's listeners. */
final class Ports {
    /** Held while a port is released or a process starts, because a child holds copies of all sockets until its exec. */
    static final Object HANDOVER = new Object();

    // The network namespace belongs to this JVM, so the ports below the ephemeral range are free.
    private static final int FIRST = 12_000;
    private static final int COUNT = 20_000;
    private static final AtomicInteger TAKEN = new AtomicInteger();

    private final ServerSocketFactory factory;
    private final Map<String, Integer> byListener = new ConcurrentHashMap<>();

    Ports(ServerSocketFactory factory) {
        this.factory = factory;
    }

    static int unused() {
        return FIRST + TAKEN.getAndIncrement() % COUNT;
    }

    static boolean isListening(int port) {
        try (Socket socket = new Socket("localhost", port)) {
            return socket.isConnected();
        } catch (IOException e) {
            return false;
        }
    }

    /** Returns the port for a listener, and closes the socket with which the test's kit may have reserved it. */
    int claim(Listener listener) {
        int wanted = listener.port() == 0 ? unused() : listener.port();
        InetSocketAddress address = new InetSocketAddress("localhost", wanted);
        synchronized (HANDOVER) {
            try (ServerSocketChannel reserved = factory.openServerSocket(listener.name(), address, 1, -1)) {
                int port = reserved.socket().getLocalPort();
                byListener.put(key(listener.name()), port);
                return port;
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        }
    }

    int of(String listener) {
        Integer port = byListener.get(key(listener));
        if (port == null) throw new KafkaException("the node has no listener " + listener);
        return port;
    }

    private static String key(String listener) {
        return listener.toUpperCase(Locale.ROOT);
    }
}
