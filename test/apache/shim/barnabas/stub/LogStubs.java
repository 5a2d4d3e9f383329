package barnabas.stub;

import barnabas.node.Node;
import barnabas.node.Segments;
import java.io.File;
import java.io.IOException;
import java.util.List;
import java.util.Objects;
import kafka.cluster.Partition;
import kafka.server.ReplicaManager;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.metadata.LeaderAndIsr;
import org.apache.kafka.storage.internals.log.LogManager;
import org.apache.kafka.storage.internals.log.UnifiedLog;

/** A broker's replicas, from its directories, its metadata and its responses. */
public final class LogStubs {
    private LogStubs() {
    }

    public static LogManager logManager(Node node) {
        return Stub.of(LogManager.class)
            .on("liveLogDirs", call -> logDirs(node))
            .on("getLog", call -> {
                boolean future = call.getArguments().length > 1 && call.<Boolean>getArgument(1);
                if (future) throw new NeedsInternals("a future log");
                return log(node, call.getArgument(0));
            })
            .build();
    }

    public static ReplicaManager replicaManager(Node node) {
        return Stub.of(ReplicaManager.class)
            .on("metadataCache", call -> NodeStubs.metadataCache(node))
            .on("logManager", call -> logManager(node))
            .on("onlinePartition", call -> partition(node, call.getArgument(0)))
            .on("getLog", call -> log(node, call.getArgument(0)))
            .on("localLog", call -> log(node, call.getArgument(0)))
            .on("localLogOrException", call -> Objects.requireNonNull(log(node, call.getArgument(0))))
            .build();
    }

    /** Returns null if the node does not serve the partition. */
    private static Partition partition(Node node, TopicPartition partition) {
        LeaderAndIsr state = node.metadata().getLeaderAndIsr(partition.topic(), partition.partition()).orElse(null);
        if (!node.isRunning() || state == null || directory(node, partition) == null) return null;
        boolean leads = state.leader() == node.id();
        return Stub.of(Partition.class)
            .on("isLeader", call -> leads)
            .on("getLeaderEpoch", call -> state.leaderEpoch())
            .on("leaderReplicaIdOpt", call -> state.leader())
            .on("leaderIdIfLocal", call -> leads ? node.id() : null)
            .on("leaderLogIfLocal", call -> leads && serves(node, partition) ? log(node, partition) : null)
            .on("log", call -> log(node, partition))
            .on("localLogOrException", call -> log(node, partition))
            .build();
    }

    /** Tests wait for a leader's log before their first request, and the leader of an empty tiered log first reads the remote metadata. */
    private static boolean serves(Node node, TopicPartition partition) throws IOException {
        return !node.config().getBoolean("remote.log.storage.system.enable") || new ReplicaQueries(node, partition).servesAsLeader();
    }

    /** Returns null if the node has no directory for the partition. */
    private static UnifiedLog log(Node node, TopicPartition partition) {
        File directory = directory(node, partition);
        if (directory == null) return null;
        ReplicaQueries replica = new ReplicaQueries(node, partition);
        return Stub.of(UnifiedLog.class)
            .on("topicPartition", call -> partition)
            .on("dir", call -> directory)
            .on("parentDir", call -> directory.getParent())
            .on("parentDirFile", call -> directory.getParentFile())
            .on("numberOfSegments", call -> Segments.in(directory.toPath()).size())
            .on("size", call -> Segments.in(directory.toPath()).stream().mapToLong(segment -> segment.toFile().length()).sum())
            .on("localLogStartOffset", call -> Long.parseLong(Segments.in(directory.toPath()).get(0).toFile().getName().replace(".log", "")))
            .on("logStartOffset", call -> replica.logStartOffset())
            .on("logEndOffset", call -> replica.logEndOffset())
            .on("highWatermark", call -> replica.highWatermark())
            .on("config", call -> replica.config())
            .build();
    }

    private static File directory(Node node, TopicPartition partition) {
        return logDirs(node).stream().map(logDir -> new File(logDir, partition.toString())).filter(File::isDirectory).findAny().orElse(null);
    }

    private static List<File> logDirs(Node node) {
        return node.config().logDirs().stream().map(logDir -> new File(logDir).getAbsoluteFile()).toList();
    }
}
