package barnabas.stub;

import barnabas.node.Node;
import barnabas.node.Wire;
import java.io.IOException;
import java.net.Socket;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.message.DescribeConfigsRequestData;
import org.apache.kafka.common.message.DescribeConfigsRequestData.DescribeConfigsResource;
import org.apache.kafka.common.message.DescribeConfigsResponseData.DescribeConfigsResourceResult;
import org.apache.kafka.common.message.ListOffsetsRequestData.ListOffsetsPartition;
import org.apache.kafka.common.message.ListOffsetsRequestData.ListOffsetsTopic;
import org.apache.kafka.common.message.ListOffsetsResponseData.ListOffsetsPartitionResponse;
import org.apache.kafka.common.requests.AbstractRequest;
import org.apache.kafka.common.requests.AbstractResponse;
import org.apache.kafka.common.requests.DescribeConfigsRequest;
import org.apache.kafka.common.requests.DescribeConfigsResponse;
import org.apache.kafka.common.requests.ListOffsetsRequest;
import org.apache.kafka.common.requests.ListOffsetsResponse;
import org.apache.kafka.common.security.auth.SecurityProtocol;
import org.apache.kafka.storage.internals.log.LogConfig;

/** Asks a broker about its replica of a partition. An offset is -1 while the broker has not opened the replica. */
record ReplicaQueries(Node node, TopicPartition partition) {
    private static final short LIST_OFFSETS_VERSION = 7;

    long logStartOffset() throws IOException {
        return listOffset(ListOffsetsRequest.DEBUGGING_REPLICA_ID, ListOffsetsRequest.EARLIEST_TIMESTAMP).offset();
    }

    long logEndOffset() throws IOException {
        return listOffset(ListOffsetsRequest.DEBUGGING_REPLICA_ID, ListOffsetsRequest.LATEST_TIMESTAMP).offset();
    }

    long highWatermark() throws IOException {
        ListOffsetsPartitionResponse response = listOffset(ListOffsetsRequest.CONSUMER_REPLICA_ID, ListOffsetsRequest.LATEST_TIMESTAMP);
        if (response.errorCode() != 0) throw new NeedsInternals("the high watermark of a follower");
        return response.offset();
    }

    boolean servesAsLeader() throws IOException {
        return listOffset(ListOffsetsRequest.CONSUMER_REPLICA_ID, ListOffsetsRequest.EARLIEST_TIMESTAMP).errorCode() == 0;
    }

    LogConfig config() throws IOException {
        DescribeConfigsResource topic = new DescribeConfigsResource()
            .setResourceType(ConfigResource.Type.TOPIC.id())
            .setResourceName(partition.topic())
            .setConfigurationKeys(null);
        DescribeConfigsRequestData request = new DescribeConfigsRequestData().setResources(List.of(topic));
        DescribeConfigsResponse response = (DescribeConfigsResponse) send(new DescribeConfigsRequest.Builder(request).build());
        Map<String, String> values = new HashMap<>();
        for (DescribeConfigsResourceResult entry : response.data().results().get(0).configs()) {
            if (entry.value() != null) values.put(entry.name(), entry.value());
        }
        return new LogConfig(values);
    }

    private ListOffsetsPartitionResponse listOffset(int replicaId, long timestamp) throws IOException {
        ListOffsetsPartition target = new ListOffsetsPartition().setPartitionIndex(partition.partition()).setTimestamp(timestamp);
        ListOffsetsTopic topic = new ListOffsetsTopic().setName(partition.topic()).setPartitions(List.of(target));
        ListOffsetsRequest request = ListOffsetsRequest.Builder.forReplica(LIST_OFFSETS_VERSION, replicaId)
            .setTargetTimes(List.of(topic))
            .build(LIST_OFFSETS_VERSION);
        return ((ListOffsetsResponse) send(request)).topics().get(0).partitions().get(0);
    }

    private AbstractResponse send(AbstractRequest request) throws IOException {
        if (node.config().interBrokerSecurityProtocol() != SecurityProtocol.PLAINTEXT) throw new NeedsInternals("a replica of a secured broker");
        try (Socket socket = new Socket("localhost", node.port(node.config().interBrokerListenerName().value()))) {
            return Wire.exchange(socket, request);
        }
    }
}
