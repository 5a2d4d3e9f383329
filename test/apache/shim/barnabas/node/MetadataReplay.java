package barnabas.node;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import kafka.server.KafkaConfig;
import org.apache.kafka.common.protocol.ApiMessage;
import org.apache.kafka.common.protocol.ByteBufferAccessor;
import org.apache.kafka.common.record.internal.MemoryRecords;
import org.apache.kafka.common.record.internal.Record;
import org.apache.kafka.common.record.internal.RecordBatch;
import org.apache.kafka.image.MetadataDelta;
import org.apache.kafka.image.MetadataProvenance;
import org.apache.kafka.metadata.KRaftMetadataCache;
import org.apache.kafka.metadata.MetadataRecordSerde;
import org.apache.kafka.server.common.KRaftVersion;

/** Replays a node's own copy of the metadata log with Apache Kafka's code. */
final class MetadataReplay {
    private final Path directory;
    private final KRaftMetadataCache cache;
    private long replayed = -1; // guarded by this

    MetadataReplay(KafkaConfig config) {
        directory = Path.of(config.metadataLogDir(), "__cluster_metadata-0");
        cache = new KRaftMetadataCache(config.nodeId(), () -> KRaftVersion.KRAFT_VERSION_0);
    }

    synchronized KRaftMetadataCache upTo(long offset) {
        if (offset <= replayed) return cache;
        MetadataDelta delta = new MetadataDelta.Builder().setImage(cache.currentImage()).build();
        for (Path segment : Segments.in(directory)) {
            for (RecordBatch batch : read(segment).batches()) {
                if (batch.lastOffset() <= replayed || batch.lastOffset() > offset) continue;
                if (!batch.isControlBatch()) replay(batch, delta);
                replayed = batch.lastOffset();
            }
        }
        cache.setImage(delta.apply(new MetadataProvenance(replayed, 0, 0, true)));
        return cache;
    }

    private static void replay(RecordBatch batch, MetadataDelta delta) {
        for (Record record : batch) {
            ApiMessage message = MetadataRecordSerde.INSTANCE.read(new ByteBufferAccessor(record.value()), record.valueSize()).message();
            // The bounds of a transaction are for the loader, and a delta refuses them.
            if (!message.getClass().getSimpleName().endsWith("TransactionRecord")) delta.replay(message);
        }
    }

    private static MemoryRecords read(Path segment) {
        try {
            return MemoryRecords.readableRecords(ByteBuffer.wrap(Files.readAllBytes(segment)));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
