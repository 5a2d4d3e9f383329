import java.io.File;
import java.io.FileReader;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.Future;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.*;

/** Secure DIRECTORY RECORDS: a round trip for each file of client properties, on the topic of its name. */
public class Secure {
    static final int PARTITIONS = 3;

    public static void main(String[] args) {
        int n = Integer.parseInt(args[1]);
        for (File file : new File(args[0]).listFiles()) {
            String topic = file.getName(), outcome = "ok";
            try (var reader = new FileReader(file)) {
                var properties = new Properties();
                properties.load(reader);
                produce(properties, topic, n);
                consume(properties, topic, n);
            } catch (Exception e) {
                outcome = "";
                for (Throwable cause = e; cause != null; cause = cause.getCause()) outcome += cause + "; ";
            }
            System.out.println(topic + " " + outcome.replace('\n', ' '));
        }
    }

    static String value(int i) {
        String head = "value-" + i + "-";
        return head + String.valueOf((char) ('a' + i % 26)).repeat(100 - head.length());
    }

    static void produce(Properties properties, String topic, int n) throws Exception {
        try (var producer = new KafkaProducer<>(properties, new StringSerializer(), new StringSerializer())) {
            var sent = new ArrayList<Future<RecordMetadata>>();
            for (int i = 0; i < n; i++) {
                var result = producer.send(new ProducerRecord<>(topic, i % PARTITIONS, "key-" + i, value(i)));
                sent.add(result);
                if (i == 0) result.get();
                // Records go slowly until the session has been renewed.
                if (topic.endsWith("reauthentication") && reauthentications(producer) == 0) Thread.sleep(100);
            }
            for (var result : sent) result.get();
            if (topic.endsWith("reauthentication") && reauthentications(producer) == 0) throw new Exception("no session was renewed");
        }
    }

    static double reauthentications(Producer<?, ?> producer) {
        return producer.metrics().values().stream().filter(m -> m.metricName().name().equals("successful-reauthentication-total"))
            .mapToDouble(m -> (Double) m.metricValue()).sum();
    }

    static void consume(Properties properties, String topic, int n) throws Exception {
        properties.put("fetch.max.wait.ms", "10");
        try (var consumer = new KafkaConsumer<>(properties, new StringDeserializer(), new StringDeserializer())) {
            var partitions = new ArrayList<TopicPartition>();
            for (int p = 0; p < PARTITIONS; p++) partitions.add(new TopicPartition(topic, p));
            consumer.assign(partitions);
            consumer.seekToBeginning(partitions);
            long deadline = System.nanoTime() + 120_000_000_000L;
            for (int seen = 0; seen < n; ) {
                if (System.nanoTime() > deadline) throw new Exception("only " + seen + " records");
                for (var r : consumer.poll(Duration.ofSeconds(1))) {
                    int i = (int) r.offset() * PARTITIONS + r.partition();
                    if (!r.key().equals("key-" + i) || !r.value().equals(value(i))) throw new Exception("wrong record " + r);
                    seen++;
                }
            }
        }
    }
}
