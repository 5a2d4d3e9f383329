import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.Arrays;
import java.util.Locale;
import java.util.Properties;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.Serde;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.CloseOptions;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.kstream.*;
import org.apache.kafka.streams.processor.StateRestoreListener;

/** The Java counterpart of worker.go. Arguments: workload, records, properties as NAME=VALUE. */
public class StreamsApp {
    public static class Order {
        public long id;
        public String item;
        public long amount;
    }

    public static class Customer {
        public String name, email, region;
        public int tier;
    }

    public static class EnrichedOrder {
        public long id;
        public String item;
        public long amount;
        public String name, region;
        public int tier;
    }

    static final Serde<String> TEXT = Serdes.String();
    static final Serde<Long> NUMBER = Serdes.Long();
    static final AtomicLong count = new AtomicLong();
    static final CountDownLatch done = new CountDownLatch(1);
    static long total;

    public static void main(String[] args) throws Exception {
        total = Long.parseLong(args[1]);
        var properties = new Properties();
        for (String pair : Arrays.copyOfRange(args, 2, args.length)) {
            properties.put(pair.split("=", 2)[0], pair.split("=", 2)[1]);
        }
        var app = new KafkaStreams(build(args[0], properties.get("application.id") + "-output").build(), properties);
        app.setUncaughtExceptionHandler(error -> {
            error.printStackTrace();
            Runtime.getRuntime().halt(1);
            return null;
        });
        app.setGlobalStateRestoreListener(new StateRestoreListener() {
            public void onRestoreStart(TopicPartition p, String store, long from, long to) {
                System.out.println("restoring");
            }

            public void onBatchRestored(TopicPartition p, String store, long offset, long records) {}

            public void onRestoreEnd(TopicPartition p, String store, long records) {
                System.out.println("restored");
            }
        });
        app.start();
        done.await();
        app.close(CloseOptions.groupMembershipOperation(CloseOptions.GroupMembershipOperation.LEAVE_GROUP));
        System.out.println("closed");
        System.in.readAllBytes();
    }

    static <T> T tick(T result) {
        long n = count.incrementAndGet();
        if (n == total / 2) {
            System.out.println("half");
        } else if (n == total) {
            System.out.println("all");
            done.countDown();
        }
        return result;
    }

    static StreamsBuilder build(String workload, String output) {
        var b = new StreamsBuilder();
        switch (workload) {
            case "wordcount" -> b.stream("input", Consumed.with(TEXT, TEXT))
                .flatMapValues(line -> Arrays.asList(line.toLowerCase(Locale.ROOT).split(" ")))
                .groupBy((key, word) -> word, Grouped.with("words", TEXT, TEXT))
                .aggregate(() -> 0L, (word, value, n) -> tick(n + 1), stored("counts", NUMBER))
                .toStream().to(output, Produced.with(TEXT, NUMBER));
            case "windows" -> b.stream("input", Consumed.with(TEXT, NUMBER)).groupByKey()
                .windowedBy(TimeWindows.ofSizeAndGrace(Duration.ofMinutes(1), Duration.ofSeconds(10)))
                .aggregate(() -> 0L, (key, n, sum) -> tick(sum + n), stored("sums", NUMBER))
                .toStream().to(output, Produced.with(WindowedSerdes.timeWindowedSerdeFrom(String.class, 60_000), NUMBER));
            case "join" -> join(b, TEXT, TEXT, (o, c) -> tick(o + "|" + c)).to(output, Produced.with(TEXT, TEXT));
            case "join-json" -> {
                var mapper = new ObjectMapper();
                join(b, json(mapper, Order.class), json(mapper, Customer.class), StreamsApp::enrich)
                    .to(output, Produced.with(TEXT, json(mapper, EnrichedOrder.class)));
            }
            default -> throw new IllegalArgumentException(workload);
        }
        return b;
    }

    static <V, S extends org.apache.kafka.streams.processor.StateStore> Materialized<String, V, S> stored(String name, Serde<V> value) {
        return Materialized.<String, V, S>as(name).withKeySerde(TEXT).withValueSerde(value);
    }

    static <O, C, R> KStream<String, R> join(StreamsBuilder b, Serde<O> orders, Serde<C> customers, ValueJoiner<O, C, R> combine) {
        KTable<String, C> table = b.table("table", Consumed.with(TEXT, customers), stored("customers", customers));
        return b.stream("input", Consumed.with(TEXT, orders)).join(table, combine);
    }

    static EnrichedOrder enrich(Order o, Customer c) {
        var e = new EnrichedOrder();
        e.id = o.id;
        e.item = o.item;
        e.amount = o.amount;
        e.name = c.name;
        e.region = c.region;
        e.tier = c.tier;
        return tick(e);
    }

    static <T> Serde<T> json(ObjectMapper mapper, Class<T> type) {
        var reader = mapper.readerFor(type);
        var writer = mapper.writerFor(type);
        return Serdes.serdeFrom((topic, value) -> {
            try {
                return value == null ? null : writer.writeValueAsBytes(value);
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        }, (topic, bytes) -> {
            try {
                return bytes == null ? null : reader.<T>readValue(bytes);
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        });
    }
}
