package barnabas.node;

import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import kafka.server.KafkaConfig;
import kafka.server.SharedServer;
import org.apache.kafka.image.MetadataImage;
import org.apache.kafka.metadata.KRaftMetadataCache;

/** A Barnabas node with the settings and directories that a test has made for a Java node. Both roles of a combined node share one. */
public final class Node {
    /** How long an orderly stop may take before the process is killed. */
    public static final Duration STOP_LIMIT = Duration.ofSeconds(40);

    private static final Map<SharedServer, Node> NODES = new ConcurrentHashMap<>();

    private final SharedServer shared;
    private final KafkaConfig config;
    private final Ports ports;
    private final MetadataReplay metadata;
    private volatile Settings settings;
    private volatile ServerProcess process;
    private boolean withoutBroker; // guarded by this; a combined node whose broker the test has stopped

    private Node(SharedServer shared) {
        this.shared = shared;
        Map<String, Object> originals = new HashMap<>(shared.brokerConfig().originals());
        // The tests of requests choose their versions by this key, and Barnabas serves only released ones.
        originals.put("unstable.api.versions.enable", "false");
        config = new KafkaConfig(originals, false);
        ports = new Ports(shared.socketFactory());
        metadata = new MetadataReplay(config);
    }

    public static Node of(SharedServer shared) {
        return NODES.computeIfAbsent(shared, Node::new);
    }

    public static List<Node> allRunning() {
        return NODES.values().stream().filter(Node::isRunning).toList();
    }

    /** Kills what a test has left running, and forgets all nodes. */
    public static void discardAll() {
        NODES.values().forEach(node -> node.stop(Duration.ZERO));
        NODES.clear();
    }

    public synchronized void startBroker() {
        if (withoutBroker) stop(STOP_LIMIT);
        withoutBroker = false;
        start();
    }

    public synchronized void startController() {
        start();
    }

    /** A process cannot stop one of its roles, so a combined node restarts as a controller. */
    public synchronized void stopBroker(Duration limit) {
        if (!isCombined()) {
            stop(limit);
            return;
        }
        if (isClusterClosing() || !isRunning()) return;
        stop(limit);
        withoutBroker = true;
        start();
        awaitController();
    }

    /** Combined nodes that close together are killed: their controlled shutdown would wait for a quorum that is gone. */
    public synchronized void stopController() {
        boolean kill = isCombined() && isClusterClosing();
        stop(kill ? Duration.ZERO : STOP_LIMIT);
    }

    public void awaitBroker() {
        process.await("ready", process::isReady);
    }

    public void awaitController() {
        process.await("listening", () -> Ports.isListening(controllerPort()));
    }

    private void start() {
        if (isRunning()) return;
        settings = new Settings(config, shared, ports);
        if (withoutBroker) settings.dropBrokerRole();
        process = new ServerProcess(config.nodeId(), settings);
    }

    private synchronized void stop(Duration limit) {
        if (process != null) process.stop(limit);
    }

    private boolean isCombined() {
        return config.processRoles().size() > 1;
    }

    /** KafkaClusterTestKit stops nodes on its own threads only when it closes. */
    private static boolean isClusterClosing() {
        return Thread.currentThread().getName().startsWith("kafka-cluster-test-kit");
    }

    public int id() {
        return config.nodeId();
    }

    /** The settings as the test wrote them. */
    public KafkaConfig config() {
        return config;
    }

    /** The settings of the latest start. */
    public Settings settings() {
        return settings;
    }

    public boolean isRunning() {
        ServerProcess current = process;
        return current != null && current.isAlive();
    }

    public int port(String listener) {
        return ports.of(listener);
    }

    public int controllerPort() {
        return ports.of(config.controllerListenerNames().get(0));
    }

    /** Returns the sum of the series that start with the text, or -1 if there is none or the node is down. */
    public double metric(String series) {
        return isRunning() ? process.metric(series) : -1;
    }

    public long appliedOffset() {
        return (long) metric("kafka_server_broker_metadata_metrics_last_applied_record_offset");
    }

    /** What this node has applied of the metadata log by now. */
    public KRaftMetadataCache metadata() {
        return metadata.upTo(appliedOffset());
    }

    public MetadataImage image() {
        return metadata().currentImage();
    }
}
