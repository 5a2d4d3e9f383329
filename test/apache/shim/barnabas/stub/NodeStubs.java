package barnabas.stub;

import barnabas.node.Node;
import java.util.OptionalInt;
import kafka.network.SocketServer;
import kafka.raft.KafkaRaftManager;
import kafka.server.SharedServer;
import org.apache.kafka.common.network.ListenerName;
import org.apache.kafka.image.loader.MetadataLoader;
import org.apache.kafka.metadata.KRaftMetadataCache;
import org.apache.kafka.raft.KafkaRaftClient;
import org.apache.kafka.raft.LeaderAndEpoch;
import org.apache.kafka.raft.LogOffsetMetadata;
import org.apache.kafka.raft.RaftLog;
import org.apache.kafka.server.common.ApiMessageAndVersion;

/** The internals that both roles have. */
public final class NodeStubs {
    private NodeStubs() {
    }

    /** Fills the fields that Apache Kafka's SharedServer would fill when it starts. */
    public static void attach(SharedServer shared, Node node) {
        shared.loader_$eq(loader(node));
        shared.raftManager_$eq(raftManager(node));
        Meters.register();
    }

    public static SocketServer socketServer(Node node) {
        return Stub.of(SocketServer.class)
            .on("boundPort", call -> node.port(call.<ListenerName>getArgument(0).value()))
            .on("connectionCount", call -> (int) node.metric("kafka_server_socket_server_metrics_connection_count")) // All come from loopback.
            .build();
    }

    public static KRaftMetadataCache metadataCache(Node node) {
        return Stub.forwarding(KRaftMetadataCache.class, node::metadata);
    }

    /** The tests wait until every broker has caught up, which must not include those that are down. */
    private static MetadataLoader loader(Node node) {
        return Stub.of(MetadataLoader.class)
            .on("lastAppliedOffset", call -> node.isRunning() ? node.appliedOffset() : Long.MAX_VALUE)
            .build();
    }

    @SuppressWarnings("unchecked")
    private static KafkaRaftManager<ApiMessageAndVersion> raftManager(Node node) {
        return Stub.of(KafkaRaftManager.class)
            .on("client", call -> raftClient(node))
            .on("raftLog", call -> raftLog(node))
            .build();
    }

    private static KafkaRaftClient<?> raftClient(Node node) {
        return Stub.of(KafkaRaftClient.class)
            .on("leaderAndEpoch", call -> leaderAndEpoch(node))
            .build();
    }

    private static LeaderAndEpoch leaderAndEpoch(Node node) {
        int leader = (int) node.metric("kafka_server_raft_metrics_current_leader");
        int epoch = (int) node.metric("kafka_server_raft_metrics_current_epoch");
        return new LeaderAndEpoch(leader < 0 ? OptionalInt.empty() : OptionalInt.of(leader), epoch);
    }

    private static RaftLog raftLog(Node node) {
        return Stub.of(RaftLog.class)
            .on("endOffset", call -> new LogOffsetMetadata((long) node.metric("kafka_server_raft_metrics_log_end_offset")))
            .build();
    }
}
