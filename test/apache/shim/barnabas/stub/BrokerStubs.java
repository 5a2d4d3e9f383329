package barnabas.stub;

import barnabas.node.Node;
import java.util.Map;
import kafka.server.KafkaApis;
import org.apache.kafka.coordinator.group.GroupCoordinator;
import org.apache.kafka.server.BrokerLifecycleManager;

/** A broker's request handler and coordinators. */
public final class BrokerStubs {
    private BrokerStubs() {
    }

    public static KafkaApis requestProcessor(Node node) {
        return Stub.of(KafkaApis.class)
            .on("brokerId", call -> node.id())
            .on("authorizerPlugin", call -> SecurityStubs.authorizer(node).getOrElse(() -> null))
            .on("quotas", call -> QuotaStubs.managers(node))
            .on("metadataCache", call -> NodeStubs.metadataCache(node))
            .on("isConsumerGroupProtocolEnabled", call -> isConsumerProtocolEnabled(node))
            .build();
    }

    private static boolean isConsumerProtocolEnabled(Node node) {
        short level = node.image().features().finalizedVersions().getOrDefault("group.version", (short) 0);
        return level > 0 && node.config().getList("group.coordinator.rebalance.protocols").contains("consumer");
    }

    public static BrokerLifecycleManager lifecycleManager(Node node) {
        return Stub.of(BrokerLifecycleManager.class)
            .on("brokerEpoch", call -> node.image().cluster().brokerEpoch(node.id()))
            .build();
    }

    /** The tests create __consumer_offsets themselves, with the configuration that the coordinator would give it. */
    public static GroupCoordinator groupCoordinator(Node node) {
        String segmentBytes = node.config().getInt("offsets.topic.segment.bytes").toString();
        Map<String, String> topicConfig = Map.of("cleanup.policy", "compact", "compression.type", "producer", "segment.bytes", segmentBytes);
        return Stub.of(GroupCoordinator.class)
            .on("groupMetadataTopicConfigs", call -> topicConfig)
            .build();
    }
}
