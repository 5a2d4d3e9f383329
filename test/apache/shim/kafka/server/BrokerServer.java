package kafka.server;

import barnabas.node.AppliedConfig;
import barnabas.node.Node;
import barnabas.stub.BrokerStubs;
import barnabas.stub.LogStubs;
import barnabas.stub.NodeMetrics;
import barnabas.stub.NodeStubs;
import barnabas.stub.QuotaStubs;
import barnabas.stub.SecurityStubs;
import java.time.Duration;
import kafka.network.SocketServer;
import kafka.raft.KafkaRaftManager;
import org.apache.kafka.common.internals.Plugin;
import org.apache.kafka.common.metrics.Metrics;
import org.apache.kafka.common.network.ListenerName;
import org.apache.kafka.common.security.token.delegation.internals.DelegationTokenCache;
import org.apache.kafka.coordinator.group.GroupCoordinator;
import org.apache.kafka.metadata.BrokerState;
import org.apache.kafka.metadata.KRaftMetadataCache;
import org.apache.kafka.security.CredentialProvider;
import org.apache.kafka.server.BrokerLifecycleManager;
import org.apache.kafka.server.authorizer.Authorizer;
import org.apache.kafka.server.quota.QuotaFactory.QuotaManagers;
import org.apache.kafka.storage.internals.log.LogManager;
import scala.Option;

/** Replaces Apache Kafka's class of this name with the broker role of a Barnabas process. */
public class BrokerServer implements KafkaBroker {
    private final SharedServer shared;
    private final Node node;
    private final AppliedConfig config;
    private final NodeMetrics metrics;
    private volatile BrokerState stateWhileDown = BrokerState.NOT_RUNNING;
    private volatile boolean up;

    public BrokerServer(SharedServer shared) {
        this.shared = shared;
        node = Node.of(shared);
        config = new AppliedConfig(node);
        metrics = new NodeMetrics(node);
        NodeStubs.attach(shared, node);
    }

    public void startup() {
        if (up) return;
        node.startBroker();
        up = true;
        node.awaitBroker();
    }

    public void shutdown() {
        shutdown(Node.STOP_LIMIT);
    }

    public void shutdown(Duration limit) {
        if (!up) return;
        stateWhileDown = BrokerState.SHUTTING_DOWN;
        up = false;
        node.stopBroker(limit);
    }

    /** Returns at once, because shutdown has waited for the process. */
    public void awaitShutdown() {
    }

    public boolean isShutdown() {
        return !up;
    }

    public BrokerState brokerState() {
        if (!up) return stateWhileDown;
        return BrokerState.fromValue((byte) node.metric("kafka_server_kafkaserver_brokerstate"));
    }

    public SharedServer sharedServer() {
        return shared;
    }

    public KafkaConfig config() {
        return config.get();
    }

    public String clusterId() {
        return shared.clusterId();
    }

    public int boundPort(ListenerName listener) {
        return node.port(listener.value());
    }

    public SocketServer socketServer() {
        return NodeStubs.socketServer(node);
    }

    public KRaftMetadataCache metadataCache() {
        return NodeStubs.metadataCache(node);
    }

    public KafkaRaftManager<?> raftManager() {
        return shared.raftManager();
    }

    public BrokerLifecycleManager lifecycleManager() {
        return BrokerStubs.lifecycleManager(node);
    }

    public Option<Plugin<Authorizer>> authorizerPlugin() {
        return SecurityStubs.authorizer(node);
    }

    public CredentialProvider credentialProvider() {
        return SecurityStubs.credentialProvider(node);
    }

    public DelegationTokenCache tokenCache() {
        return SecurityStubs.tokenCache(node);
    }

    public QuotaManagers quotaManagers() {
        return QuotaStubs.managers(node);
    }

    public Metrics metrics() {
        return metrics.asStub();
    }

    public LogManager logManager() {
        return LogStubs.logManager(node);
    }

    public ReplicaManager replicaManager() {
        return LogStubs.replicaManager(node);
    }

    public KafkaApis dataPlaneRequestProcessor() {
        return BrokerStubs.requestProcessor(node);
    }

    public GroupCoordinator groupCoordinator() {
        return BrokerStubs.groupCoordinator(node);
    }
}
