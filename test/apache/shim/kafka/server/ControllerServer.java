package kafka.server;

import barnabas.node.Node;
import barnabas.stub.ControllerStubs;
import barnabas.stub.NodeStubs;
import barnabas.stub.QuotaStubs;
import barnabas.stub.SecurityStubs;
import java.util.concurrent.CompletableFuture;
import kafka.network.SocketServer;
import kafka.raft.KafkaRaftManager;
import org.apache.kafka.common.internals.Plugin;
import org.apache.kafka.common.security.token.delegation.internals.DelegationTokenCache;
import org.apache.kafka.controller.Controller;
import org.apache.kafka.metadata.KRaftMetadataCache;
import org.apache.kafka.metadata.KafkaConfigSchema;
import org.apache.kafka.metadata.bootstrap.BootstrapMetadata;
import org.apache.kafka.security.CredentialProvider;
import org.apache.kafka.server.authorizer.Authorizer;
import org.apache.kafka.server.quota.QuotaFactory.QuotaManagers;
import scala.Option;

/** Replaces Apache Kafka's class of this name with the controller role of a Barnabas process. */
public class ControllerServer {
    private final SharedServer shared;
    private final Node node;
    private final CompletableFuture<Integer> firstPort = new CompletableFuture<>();
    private volatile boolean up;

    /** The bootstrap records are not needed, because the test has written them with Apache Kafka's formatter. */
    public ControllerServer(SharedServer shared, KafkaConfigSchema schema, BootstrapMetadata bootstrap) {
        this.shared = shared;
        node = Node.of(shared);
        NodeStubs.attach(shared, node);
    }

    public void startup() {
        if (up) return;
        node.startController();
        up = true;
        firstPort.complete(node.controllerPort());
        node.awaitController();
    }

    public void shutdown() {
        if (!up) return;
        up = false;
        node.stopController();
    }

    /** Returns at once, because shutdown has waited for the process. */
    public void awaitShutdown() {
    }

    public SharedServer sharedServer() {
        return shared;
    }

    public KafkaConfig config() {
        return shared.controllerConfig();
    }

    public String clusterId() {
        return shared.clusterId();
    }

    public CompletableFuture<Integer> socketServerFirstBoundPortFuture() {
        return firstPort;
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

    public Controller controller() {
        return ControllerStubs.controller(node);
    }

    public QuotaManagers quotaManagers() {
        return QuotaStubs.managers(node);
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
}
