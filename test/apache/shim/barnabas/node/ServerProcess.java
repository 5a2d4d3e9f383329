package barnabas.node;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BooleanSupplier;

/** One run of "barnabas server", and its admin listener. */
public final class ServerProcess {
    /** Holds the properties files and the logs of all processes. */
    public static final Path FILES = Path.of(System.getProperty("java.io.tmpdir"), "nodes");

    private static final AtomicInteger STARTS = new AtomicInteger();

    private final int nodeId;
    private final Settings settings;
    private final Path log;
    private final Process process;

    ServerProcess(int nodeId, Settings settings) {
        this.nodeId = nodeId;
        this.settings = settings;
        String name = "start" + STARTS.incrementAndGet() + "-node" + nodeId;
        log = FILES.resolve(name + ".log");
        try {
            process = start(FILES.resolve(name + ".properties"));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** How many processes this JVM has started. */
    public static int starts() {
        return STARTS.get();
    }

    private Process start(Path properties) throws IOException {
        settings.writeTo(properties);
        ProcessBuilder command = new ProcessBuilder(System.getProperty("barnabas.binary"), "server", properties.toString());
        command.redirectErrorStream(true);
        command.redirectOutput(log.toFile());
        command.environment().clear(); // A server reads BARNABAS_* and KAFKA_* as settings.
        String kerberos = System.getProperty("java.security.krb5.conf");
        if (kerberos != null) command.environment().put("KRB5_CONFIG", kerberos);
        synchronized (Ports.HANDOVER) {
            return command.start();
        }
    }

    /** Sends SIGTERM, and SIGKILL after the limit. */
    void stop(Duration limit) {
        process.destroy();
        awaitExit(limit);
        process.destroyForcibly();
        awaitExit(Node.STOP_LIMIT);
        settings.principals().close();
    }

    private void awaitExit(Duration limit) {
        try {
            process.waitFor(limit.toMillis(), TimeUnit.MILLISECONDS);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    boolean isAlive() {
        return process.isAlive();
    }

    boolean isReady() {
        return get("/readyz").isPresent();
    }

    /** Throws, with the end of the log, if the process ends or the condition does not come true. */
    void await(String state, BooleanSupplier condition) {
        boolean reached = Wait.until(() -> !isAlive() || condition.getAsBoolean());
        if (!reached || !isAlive()) throw new IllegalStateException("node " + nodeId + " is not " + state + ": " + endOfLog());
    }

    double metric(String series) {
        Optional<String> page = get("/metrics");
        // The listener opens a moment after the start, and refuses a third scrape at the same time.
        while (page.isEmpty() && isAlive()) {
            Wait.pause();
            page = get("/metrics");
        }
        return page.map(text -> sum(text, series)).orElse(-1.0);
    }

    private static double sum(String page, String series) {
        String start = "\n" + series;
        int at = page.indexOf(start);
        if (at < 0) return -1;
        double sum = 0;
        while (at >= 0) {
            int end = page.indexOf('\n', at + 1);
            sum += Double.parseDouble(page.substring(page.lastIndexOf(' ', end) + 1, end));
            at = page.indexOf(start, end);
        }
        return sum;
    }

    /** Uses a plain socket, because the threads of an HTTP client would fail the tests' checks for leaks. */
    private Optional<String> get(String path) {
        try (Socket socket = new Socket("127.0.0.1", settings.adminPort())) {
            socket.setSoTimeout(20_000);
            socket.getOutputStream().write(("GET " + path + " HTTP/1.0\r\nHost: 127.0.0.1\r\n\r\n").getBytes(StandardCharsets.US_ASCII));
            String response = new String(socket.getInputStream().readAllBytes(), StandardCharsets.ISO_8859_1);
            return response.startsWith("HTTP/1.0 200") ? Optional.of(response) : Optional.empty();
        } catch (IOException e) {
            return Optional.empty();
        }
    }

    private String endOfLog() {
        try {
            List<String> lines = Files.readAllLines(log);
            return String.join(" | ", lines.subList(Math.max(0, lines.size() - 2), lines.size()));
        } catch (IOException e) {
            return e.toString();
        }
    }
}
