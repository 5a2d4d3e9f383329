import java.util.*;
import org.apache.kafka.common.*;
import org.apache.kafka.server.log.remote.metadata.storage.serialization.RemoteLogMetadataSerde;
import org.apache.kafka.server.log.remote.storage.*;
import org.apache.kafka.server.log.remote.storage.RemoteLogSegmentMetadata.CustomMetadata;

/** Prints events.tsv. Run it with Apache Kafka 4.4 on the class path. */
public class Events {
    public static void main(String[] args) {
        var partition = new TopicIdPartition(Uuid.fromString("npRIs8SrQSeJeDnISxusFA"), 7, "orders");
        var id = new RemoteLogSegmentId(partition, Uuid.fromString("iiIJrk59Q76KdaBRoDaqTw"));
        var started = RemoteLogSegmentState.COPY_SEGMENT_STARTED;
        var custom = Optional.of(new CustomMetadata(new byte[] {1, 2, 3}));
        long newest = 1798284645019L, now = 1798284656243L;
        var events = new LinkedHashMap<String, RemoteLogMetadata>();
        events.put("plain", new RemoteLogSegmentMetadata(id, 991, 1987, newest, 1, now, 1006198, Map.of(0, 991L), true));
        events.put("full", new RemoteLogSegmentMetadata(id, 991, 1987, newest, -1, now, 1006198, custom, started,
            Map.of(2, 991L, 17, 1000L, 40, 1500L), false));
        events.put("copy-finished", new RemoteLogSegmentMetadataUpdate(id, now, custom, RemoteLogSegmentState.COPY_SEGMENT_FINISHED, 1));
        events.put("delete-started", new RemoteLogSegmentMetadataUpdate(id, now, Optional.of(new CustomMetadata(new byte[0])),
            RemoteLogSegmentState.DELETE_SEGMENT_STARTED, 1));
        events.put("delete-finished", new RemoteLogSegmentMetadataUpdate(id, now, Optional.empty(), RemoteLogSegmentState.DELETE_SEGMENT_FINISHED, 1));
        for (var state : RemotePartitionDeleteState.values()) {
            events.put("partition-" + state.id(), new RemotePartitionDeleteMetadata(partition, state, now, 1));
        }
        var serde = new RemoteLogMetadataSerde();
        System.out.println("# name\tvalue from RemoteLogMetadataSerde of Apache Kafka 4.4.0\tits text");
        events.forEach((name, event) -> {
            byte[] value = serde.serialize(event);
            System.out.println(name + "\t" + HexFormat.of().formatHex(value) + "\t" + serde.deserialize(value));
        });
    }
}
