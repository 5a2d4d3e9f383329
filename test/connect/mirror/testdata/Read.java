import java.time.Duration;
import java.util.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.connect.mirror.*;

/** Prints what Apache Kafka's classes make of the flow A->B. Arguments: the addresses of B and A. */
public class Read {
    public static void main(String[] args) throws Exception {
        Map<String, Object> target = Map.of("bootstrap.servers", args[0]);
        RemoteClusterUtils.translateOffsets(target, "A", "g", Duration.ofSeconds(30))
            .forEach((partition, o) -> System.out.println("offsets " + partition + " " + o.offset() + " " + o.metadata()));
        Heartbeat beat = Heartbeat.deserializeRecord(read(args[0], "A.heartbeats").get(0));
        boolean recent = Math.abs(System.currentTimeMillis() - beat.timestamp()) < 600_000;
        System.out.println("heartbeat " + beat.sourceClusterAlias() + " " + beat.targetClusterAlias() + " " + recent);
        System.out.println("hops " + RemoteClusterUtils.replicationHops(target, "A"));
        for (var record : read(args[1], "mm2-offset-syncs.B.internal")) {
            OffsetSync sync = OffsetSync.deserializeRecord(record);
            System.out.println("sync " + sync.topicPartition() + " " + sync.upstreamOffset() + " " + sync.downstreamOffset());
        }
    }

    static List<ConsumerRecord<byte[], byte[]>> read(String address, String topic) {
        Map<String, Object> config = Map.of("bootstrap.servers", address, "auto.offset.reset", "earliest");
        try (var consumer = new KafkaConsumer<>(config, new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
            var partition = new TopicPartition(topic, 0);
            consumer.assign(List.of(partition));
            return consumer.poll(Duration.ofSeconds(60)).records(partition);
        }
    }
}
