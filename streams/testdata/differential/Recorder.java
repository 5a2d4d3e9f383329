import java.io.InputStream;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Properties;
import java.util.Random;
import java.util.TreeSet;
import java.util.stream.Stream;
import java.util.zip.GZIPInputStream;
import java.util.zip.GZIPOutputStream;
import org.apache.kafka.common.header.Header;
import org.apache.kafka.common.header.internals.RecordHeaders;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.TopologyTestDriver;
import org.apache.kafka.streams.test.TestRecord;

/** Runs random inputs through TopologyTestDriver. differential_test.go describes the recordings. */
public final class Recorder {
    private static final int SEEDS = 3;

    @SuppressWarnings("unchecked")
    public static void record(Path scratch, String[] args) throws Exception {
        String only = args.length > 2 ? args[2] : "";
        String stores = args.length > 3 ? "RocksDB" : "InMemory";
        List<String> classes;
        try (Stream<Path> files = Files.list(Path.of(args[0]))) {
            classes = files.map(p -> p.getFileName().toString()).filter(f -> f.endsWith("Cases.java")).map(f -> f.replace(".java", "")).sorted().toList();
        }
        for (String name : classes) {
            String group = name.replace("Cases", "").toLowerCase(Locale.ROOT);
            var method = Class.forName(name).getDeclaredMethod("cases");
            for (Case c : (List<Case>) method.invoke(null)) {
                if (!(group + "/" + c.name).matches(".*(" + only + ").*")) {
                    continue;
                }
                StringBuilder text = new StringBuilder();
                for (int seed = 1; seed <= SEEDS; seed++) {
                    for (boolean cache : c.runs) {
                        text.append("run seed=" + seed + " cache=" + cache + "\n");
                        new Recorder(c, seed, text).run(properties(scratch, stores, c.cache == null ? cache : c.cache));
                    }
                }
                write(Path.of(args[1], group, c.name + ".gz"), bytes(text.toString()));
            }
        }
    }

    private static Properties properties(Path scratch, String stores, boolean cache) {
        Properties p = new Properties();
        p.put("application.id", "test");
        p.put("bootstrap.servers", "localhost:1"); // the driver makes no connection
        p.put("state.dir", scratch.resolve("state").toString());
        p.put("default.key.serde", Serdes.StringSerde.class);
        p.put("default.value.serde", Serdes.StringSerde.class);
        p.put("statestore.cache.max.bytes", cache ? 10 << 20 : 0);
        p.put("dsl.store.suppliers.class", "org.apache.kafka.streams.state.BuiltInDslStoreSuppliers$" + stores + "DslStoreSuppliers");
        // By default the results of outer joins also wait for the wall clock.
        p.put("__emit.interval.ms.kstreams.outer.join.spurious.results.fix__", 0L);
        return p;
    }

    /** Leaves a file alone if its text is the same, since the compressed bytes depend on the JDK. */
    private static void write(Path file, byte[] text) throws Exception {
        if (Files.exists(file)) {
            try (InputStream in = new GZIPInputStream(Files.newInputStream(file))) {
                if (Arrays.equals(in.readAllBytes(), text)) {
                    return;
                }
            }
        }
        Files.createDirectories(file.getParent());
        try (OutputStream out = new GZIPOutputStream(Files.newOutputStream(file))) {
            out.write(text);
        }
    }

    private final Case c;
    private final Random random;
    private final StringBuilder text;
    private Instant wallClock = Instant.parse("2020-01-01T00:00:00Z");
    private long seconds;

    private Recorder(Case c, int seed, StringBuilder text) {
        this.c = c;
        this.random = new Random(31L * c.name.hashCode() + seed);
        this.text = text;
    }

    private void run(Properties properties) {
        StreamsBuilder builder = new StreamsBuilder();
        c.topology.accept(builder);
        try (TopologyTestDriver driver = new TopologyTestDriver(builder.build(), properties, wallClock)) {
            for (int i = 0; i < c.records; i++) {
                if (chance(12)) {
                    Duration by = Duration.ofMillis(500L * (1 + random.nextInt(chance(20) ? 40 : 6)));
                    text.append("+ " + by.toMillis() + "\n");
                    wallClock = wallClock.plus(by);
                    driver.advanceWallClockTime(by);
                    readOutput(driver);
                }
                String topic = c.topics.get(random.nextInt(c.topics.size()));
                TestRecord<byte[], byte[]> r = input(i);
                print('>', topic, r);
                driver.createInputTopic(topic, new ByteArraySerializer(), new ByteArraySerializer()).pipeInput(r);
                readOutput(driver);
            }
        }
    }

    private boolean chance(int percent) {
        return random.nextInt(100) < percent;
    }

    /** A key is a letter from a to d. A value is such a letter and the record's number. Either may be null or empty. */
    private TestRecord<byte[], byte[]> input(int i) {
        String key = chance(6) ? null : chance(3) ? "" : letter();
        String value = chance(12) ? null : chance(2) ? "" : letter() + i;
        RecordHeaders headers = new RecordHeaders();
        while (chance(20)) {
            headers.add("h" + random.nextInt(2), chance(20) ? null : bytes("" + i));
        }
        return new TestRecord<>(bytes(key), bytes(value), headers, timestamp());
    }

    private String letter() {
        return "" + "aaabbbcd".charAt(random.nextInt(8));
    }

    /** Times start at 0 and are whole seconds, give or take a millisecond, so that many hit the edge of a window. */
    private long timestamp() {
        seconds += chance(3) ? 30 : random.nextInt(4);
        long delay = chance(8) ? random.nextInt(40) : chance(30) ? random.nextInt(9) : 0;
        return Math.max(0, (seconds - delay) * 1000 + (chance(25) ? random.nextInt(3) - 1 : 0));
    }

    private void readOutput(TopologyTestDriver driver) {
        for (String topic : new TreeSet<>(driver.producedTopicNames())) {
            for (var r : driver.createOutputTopic(topic, new ByteArrayDeserializer(), new ByteArrayDeserializer()).readRecordsToList()) {
                print('<', topic, r);
            }
        }
    }

    private void print(char direction, String topic, TestRecord<byte[], byte[]> r) {
        // A producer gives a record without a timestamp the wall-clock time.
        text.append(direction + " " + topic + " " + (r.timestamp() == null ? wallClock.toEpochMilli() : r.timestamp()));
        print(r.key());
        print(r.value());
        for (Header h : r.headers()) {
            print(bytes(h.key()));
            print(h.value());
        }
        text.append('\n');
    }

    private void print(byte[] field) {
        text.append(field == null ? " null" : " '");
        for (byte b : field == null ? new byte[0] : field) {
            if (b > ' ' && b <= '~' && b != '%') {
                text.append((char) b);
            } else {
                text.append('%').append(Character.forDigit(b >> 4 & 15, 16)).append(Character.forDigit(b & 15, 16));
            }
        }
    }

    private static byte[] bytes(String s) {
        return s == null ? null : s.getBytes(StandardCharsets.UTF_8);
    }
}
