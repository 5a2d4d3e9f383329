import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.Callable;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.ListShareGroupOffsetsSpec;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.AcknowledgeType;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * Plays scenarios with KafkaShareConsumer: Share BOOTSTRAP PREFIX. Each has a topic and a group of
 * its own, prints "ok NAME", and ends with a lag of 0.
 */
public class Share {
    static final Duration POLL = Duration.ofMillis(100);
    static final long PATIENCE_MS = 60_000;
    static String bootstrap;
    static Admin admin;
    static String name;

    interface Scenario { void play() throws Exception; }

    public static void main(String[] args) throws Exception {
        bootstrap = args[0];
        try (Admin a = Admin.create(Map.of("bootstrap.servers", bootstrap))) {
            admin = a;
            play(args[1], "implicit", Map.of(), Share::implicit);
            play(args[1], "explicit", Map.of("share.delivery.count.limit", "3"), Share::explicit);
            play(args[1], "close", Map.of(), Share::close);
            play(args[1], "renew", Map.of("share.record.lock.duration.ms", "4000"), Share::renew);
            play(args[1], "record-limit", Map.of(), Share::recordLimit);
            play(args[1], "read-committed", Map.of("share.isolation.level", "read_committed"), Share::readCommitted);
        }
    }

    static void play(String prefix, String scenario, Map<String, String> configs, Scenario body) throws Exception {
        name = prefix + scenario;
        Map<String, String> all = new HashMap<>(configs);
        all.put("share.auto.offset.reset", "earliest");
        all.put("share.heartbeat.interval.ms", "500");
        List<AlterConfigOp> changes = new ArrayList<>();
        all.forEach((key, value) -> changes.add(new AlterConfigOp(new ConfigEntry(key, value), AlterConfigOp.OpType.SET)));
        admin.incrementalAlterConfigs(Map.of(new ConfigResource(ConfigResource.Type.GROUP, name), changes)).all().get();
        admin.createTopics(List.of(new NewTopic(name, Optional.of(1), Optional.empty()))).all().get();
        body.play();
        await("a lag of 0", () -> {
            var offsets = admin.listShareGroupOffsets(Map.of(name, new ListShareGroupOffsetsSpec())).partitionsToOffsetInfo(name).get();
            var offset = offsets.get(new TopicPartition(name, 0));
            return offset != null && offset.lag().equals(Optional.of(0L));
        });
        System.out.println("ok " + scenario);
    }

    /** A poll accepts the records of the poll before, and a commit those of the last. */
    static void implicit() throws Exception {
        try (var c = consumer(Map.of())) {
            write("a", "b");
            take(c, "a#1", "b#1");
            write("c");
            take(c, "c#1");
            commit(c);
        }
        try (var c = consumer(Map.of())) {
            write("d");
            take(c, "d#1");
            commit(c);
        }
    }

    /** Only a released record returns, and only until the delivery limit. */
    static void explicit() throws Exception {
        write("accept", "release", "reject");
        try (var c = explicitConsumer(Map.of())) {
            var records = take(c, "accept#1", "release#1", "reject#1");
            c.acknowledge(records.get(0), AcknowledgeType.ACCEPT);
            c.acknowledge(records.get(1), AcknowledgeType.RELEASE);
            c.acknowledge(records.get(2), AcknowledgeType.REJECT);
            commit(c);
            c.acknowledge(take(c, "release#2").get(0), AcknowledgeType.RELEASE);
            c.acknowledge(take(c, "release#3").get(0), AcknowledgeType.RELEASE);
            commit(c);
            write("last");
            accept(c, take(c, "last#1"));
        }
    }

    /** Closing sends the acknowledgements and releases the other records. */
    static void close() throws Exception {
        write("a", "b");
        try (var c = explicitConsumer(Map.of())) {
            c.acknowledge(take(c, "a#1", "b#1").get(0));
        }
        try (var c = explicitConsumer(Map.of())) {
            accept(c, take(c, "b#2"));
        }
    }

    /** A record that is renewed stays with its member for twice the lock's duration. */
    static void renew() throws Exception {
        write("slow");
        try (var holder = explicitConsumer(Map.of()); var other = explicitConsumer(Map.of())) {
            var record = take(holder, "slow#1").get(0);
            expect(holder.acquisitionLockTimeoutMs(), Optional.of(4000));
            for (long end = System.currentTimeMillis() + 8000; System.currentTimeMillis() < end; ) {
                holder.acknowledge(record, AcknowledgeType.RENEW);
                commit(holder);
                expect(other.poll(Duration.ofMillis(300)).count(), 0);
                record = take(holder, "slow#1").get(0);
            }
            accept(holder, List.of(record));
        }
    }

    /** With record_limit, two members share one batch. */
    static void recordLimit() throws Exception {
        write("a", "b", "c", "d");
        Map<String, Object> limit = Map.of("share.acquire.mode", "record_limit", "max.poll.records", 2);
        try (var first = explicitConsumer(limit); var second = explicitConsumer(limit)) {
            var head = take(first, "a#1", "b#1");
            accept(second, take(second, "c#1", "d#1"));
            accept(first, head);
        }
    }

    /** Aborted records and markers are not delivered, and do not count as lag. */
    static void readCommitted() throws Exception {
        try (var p = producer(Map.of("transactional.id", name)); var c = explicitConsumer(Map.of())) {
            p.initTransactions();
            p.beginTransaction();
            p.send(new ProducerRecord<>(name, "aborted"));
            p.flush();
            p.abortTransaction();
            p.beginTransaction();
            p.send(new ProducerRecord<>(name, "committed"));
            p.commitTransaction();
            accept(c, take(c, "committed#1"));
            write("plain");
            accept(c, take(c, "plain#1"));
            // The last marker can be written after that record.
            expect(c.poll(Duration.ofSeconds(2)).count(), 0);
        }
    }

    static KafkaProducer<String, String> producer(Map<String, Object> more) {
        Map<String, Object> properties = new HashMap<>(more);
        properties.put("bootstrap.servers", bootstrap);
        return new KafkaProducer<>(properties, new StringSerializer(), new StringSerializer());
    }

    /** Writes one batch. */
    static void write(String... values) throws Exception {
        try (var p = producer(Map.of("linger.ms", 60_000))) {
            var results = new ArrayList<java.util.concurrent.Future<?>>();
            for (String value : values) results.add(p.send(new ProducerRecord<>(name, value)));
            p.flush();
            for (var result : results) result.get();
        }
    }

    static KafkaShareConsumer<String, String> explicitConsumer(Map<String, Object> more) {
        Map<String, Object> properties = new HashMap<>(more);
        properties.put("share.acknowledgement.mode", "explicit");
        return consumer(properties);
    }

    static KafkaShareConsumer<String, String> consumer(Map<String, Object> more) {
        Map<String, Object> properties = new HashMap<>(more);
        properties.put("bootstrap.servers", bootstrap);
        properties.put("group.id", name);
        var c = new KafkaShareConsumer<>(properties, new StringDeserializer(), new StringDeserializer());
        c.subscribe(List.of(name));
        return c;
    }

    /** Polls until there are records, which must be these, each written as value#count. */
    static List<ConsumerRecord<String, String>> take(KafkaShareConsumer<String, String> c, String... want) throws Exception {
        List<ConsumerRecord<String, String>> records = new ArrayList<>();
        await(List.of(want).toString(), () -> {
            c.poll(POLL).forEach(records::add);
            return !records.isEmpty();
        });
        expect(records.stream().map(r -> r.value() + "#" + r.deliveryCount().get()).toList(), List.of(want));
        return records;
    }

    static void accept(KafkaShareConsumer<String, String> c, List<ConsumerRecord<String, String>> records) {
        records.forEach(c::acknowledge);
        commit(c);
    }

    static void commit(KafkaShareConsumer<String, String> c) {
        var results = c.commitSync();
        expect(results.size(), 1);
        for (Optional<KafkaException> failure : results.values()) {
            if (failure.isPresent()) throw failure.get();
        }
    }

    static void expect(Object got, Object want) {
        if (!got.equals(want)) throw new AssertionError(name + ": got " + got + ", want " + want);
    }

    static void await(String what, Callable<Boolean> condition) throws Exception {
        for (long end = System.currentTimeMillis() + PATIENCE_MS; !condition.call(); Thread.sleep(20)) {
            if (System.currentTimeMillis() > end) throw new AssertionError(name + ": timed out waiting for " + what);
        }
    }
}
