import java.lang.management.ManagementFactory;
import java.time.Duration;
import java.util.Map;
import java.util.stream.IntStream;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.Callback;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/** The Java counterpart of worker.go. Arguments: address, topic, size, records, batch.size. */
public class ClientCpu {
    public static void main(String[] args) {
        int size = Integer.parseInt(args[2]), records = Integer.parseInt(args[3]);
        long produced = cpuOfSecondRun(() -> produce(args[0], args[1], size, records, args[4]));
        long consumed = cpuOfSecondRun(() -> consume(args[0], (long) size * records));
        System.out.println("cpu-ns " + produced + " " + consumed);
    }

    static long cpuOfSecondRun(Runnable job) {
        var os = (com.sun.management.OperatingSystemMXBean) ManagementFactory.getOperatingSystemMXBean();
        job.run();
        long before = os.getProcessCpuTime();
        job.run();
        return os.getProcessCpuTime() - before;
    }

    static void produce(String address, String topic, int size, int records, String batchSize) {
        byte[] value = new byte[size];
        int[] acknowledged = {0};
        Callback done = (metadata, error) -> acknowledged[0] += error == null ? 1 : 0;
        Map<String, Object> properties = Map.of("bootstrap.servers", address, "batch.size", batchSize);
        try (var producer = new KafkaProducer<>(properties, new ByteArraySerializer(), new ByteArraySerializer())) {
            for (int i = 0; i < records; i++) {
                producer.send(new ProducerRecord<>(topic, value), done);
            }
        }
        if (acknowledged[0] != records) {
            throw new IllegalStateException(acknowledged[0] + " of " + records + " records");
        }
    }

    static void consume(String address, long bytes) {
        Map<String, Object> properties = Map.of("bootstrap.servers", address, "auto.offset.reset", "earliest");
        try (var consumer = new KafkaConsumer<>(properties, new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
            consumer.assign(IntStream.range(0, 6).mapToObj(p -> new TopicPartition("input", p)).toList());
            while (bytes > 0) {
                var records = consumer.poll(Duration.ofMinutes(1));
                if (records.isEmpty()) {
                    throw new IllegalStateException(bytes + " bytes are missing");
                }
                for (var record : records) {
                    bytes -= record.value().length;
                }
            }
        }
    }
}
