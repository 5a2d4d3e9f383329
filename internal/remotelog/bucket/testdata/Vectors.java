// Writes the directory "plugin" with Aiven's tiered storage plug-in: one segment, uploaded in several ways.
//
//   javac -d classes -cp "$JARS" Vectors.java ByteBufferInputStream.java
//   java -cp "classes:$JARS" Vectors plugin
//
// JARS are Apache Kafka 4.4.0, and io.aiven:tiered-storage-for-apache-kafka-core:1.0.0 with its dependencies.

import io.aiven.kafka.tieredstorage.RemoteStorageManager;
import io.aiven.kafka.tieredstorage.storage.BytesRange;
import io.aiven.kafka.tieredstorage.storage.ObjectKey;
import io.aiven.kafka.tieredstorage.storage.StorageBackend;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.TreeMap;
import java.util.zip.CRC32C;
import org.apache.kafka.common.TopicIdPartition;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.server.log.remote.storage.LogSegmentData;
import org.apache.kafka.server.log.remote.storage.RemoteLogSegmentId;
import org.apache.kafka.server.log.remote.storage.RemoteLogSegmentMetadata;

public class Vectors {
    static final long START = 991, TIMESTAMP = 1798284645019L;
    static final int BATCHES = 32, BATCH_SIZE = 118;
    static Path root;

    public static void main(String[] args) throws Exception {
        root = Path.of(args[0]);
        upload("plain/", "aborted transactions", Map.of("chunk.size", "1000"));
        upload("even-", null, Map.of("chunk.size", "" + 8 * BATCH_SIZE));
        upload("whole/", "", Map.of("chunk.size", "4194304"));
        upload("zstd/", "aborted transactions", Map.of("chunk.size", "1000", "compression.enabled", "true"));
        upload("zstd-whole/", null, Map.of("chunk.size", "4194304", "compression.enabled", "true"));
        byte[] custom = upload("custom/", null,
            Map.of("chunk.size", "1000", "custom.metadata.fields.include", "REMOTE_SIZE,OBJECT_PREFIX,OBJECT_KEY"));
        Files.write(root.resolve("custom-metadata"), custom);
        System.exit(0);
    }

    // Batches of one record each. The first ten have random values, so that chunks compress differently.
    static byte[] log() {
        Random random = new Random(1);
        ByteBuffer log = ByteBuffer.allocate(BATCHES * BATCH_SIZE);
        for (int i = 0; i < BATCHES; i++) {
            int at = log.position();
            byte[] value = new byte[50];
            if (i < 10) random.nextBytes(value);
            log.putLong(START + i).putInt(BATCH_SIZE - 12).putInt(i < 9 ? 2 : 10).put((byte) 2).putInt(0);
            log.putShort((short) 0).putInt(0).putLong(TIMESTAMP).putLong(TIMESTAMP);
            log.putLong(-1).putShort((short) -1).putInt(-1).putInt(1);
            log.put(new byte[] {112, 0, 0, 0, 1, 100}).put(value).put((byte) 0);
            CRC32C crc = new CRC32C();
            crc.update(log.array(), at + 21, BATCH_SIZE - 21);
            log.putInt(at + 17, (int) crc.getValue());
        }
        return log.array();
    }

    static Path file(byte[] content) throws IOException {
        Path path = Files.createTempFile("vector", "");
        path.toFile().deleteOnExit();
        return Files.write(path, content);
    }

    // The plug-in does not look into the indexes, so they are text. The offset index is empty.
    static byte[] upload(String prefix, String txnIndex, Map<String, String> settings) throws Exception {
        Map<String, String> config = new HashMap<>(settings);
        config.put("storage.backend.class", Directory.class.getName());
        config.put("key.prefix", prefix);
        var manager = new RemoteStorageManager();
        manager.configure(config);
        var partition = new TopicIdPartition(Uuid.fromString("npRIs8SrQSeJeDnISxusFA"), 3, "my-orders");
        var id = new RemoteLogSegmentId(partition, Uuid.fromString("iiIJrk59Q76KdaBRoDaq-w"));
        var metadata = new RemoteLogSegmentMetadata(id, START, START + BATCHES - 1, TIMESTAMP, 1, TIMESTAMP + 1000,
            BATCHES * BATCH_SIZE, new TreeMap<>(Map.of(2, START, 10, START + 9)), txnIndex == null);
        Optional<Path> txn = txnIndex == null ? Optional.empty() : Optional.of(file(txnIndex.getBytes()));
        var data = new LogSegmentData(file(log()), file(new byte[0]), file("times".getBytes()), txn,
            file("producers".getBytes()), ByteBuffer.wrap("0\n2\n2 0\n10 1000\n".getBytes()));
        return manager.copyLogSegmentData(metadata, data).map(custom -> custom.value()).orElse(null);
    }

    public static class Directory implements StorageBackend {
        public void configure(Map<String, ?> config) {}

        public long upload(InputStream content, ObjectKey key) {
            try {
                Path path = root.resolve(key.value());
                Files.createDirectories(path.getParent());
                return Files.copy(content, path);
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        }

        public InputStream fetch(ObjectKey key) { throw new UnsupportedOperationException(); }

        public InputStream fetch(ObjectKey key, BytesRange range) { throw new UnsupportedOperationException(); }

        public void delete(ObjectKey key) { throw new UnsupportedOperationException(); }

        public void close() {}
    }
}
