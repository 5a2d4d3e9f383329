import static java.time.Duration.ofSeconds;

import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.Function;
import org.apache.kafka.common.serialization.Serde;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KeyValue;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.kstream.Windowed;
import org.apache.kafka.streams.kstream.internals.SessionWindow;
import org.apache.kafka.streams.processor.Cancellable;
import org.apache.kafka.streams.processor.PunctuationType;
import org.apache.kafka.streams.processor.api.Processor;
import org.apache.kafka.streams.processor.api.ProcessorContext;
import org.apache.kafka.streams.processor.api.Record;
import org.apache.kafka.streams.state.*;

/** Processors. Their stores have no cache, like ours. differential_processor_test.go has the same topologies. */
final class ProcessorCases {
    static final Serde<String> TEXT = Serdes.String();

    static void process(StreamsBuilder b, StoreBuilder<?> store, Function<ProcessorContext<String, String>, Consumer<Record<String, String>>> open) {
        b.addStateStore(store);
        b.<String, String>stream("in").filter((k, v) -> k != null).process(() -> new Processor<String, String, String, String>() {
            Consumer<Record<String, String>> process;

            @Override
            public void init(ProcessorContext<String, String> context) {
                process = open.apply(context);
            }

            @Override
            public void process(Record<String, String> r) {
                process.accept(r);
            }
        }, "state").to("out");
    }

    static StoreBuilder<?> keyValue() {
        return Stores.keyValueStoreBuilder(Stores.inMemoryKeyValueStore("state"), TEXT, TEXT);
    }

    static <K> List<KeyValue<K, String>> list(KeyValueIterator<K, String> entries) {
        try (entries) {
            List<KeyValue<K, String>> all = new ArrayList<>();
            entries.forEachRemaining(all::add);
            return all;
        }
    }

    static List<Case> cases() {
        return List.of(
            new Case("key-value", b -> process(b, keyValue(), ProcessorCases::keyValue)),
            new Case("window", b -> process(b, Stores.windowStoreBuilder(
                Stores.inMemoryWindowStore("state", ofSeconds(20), ofSeconds(2), false), TEXT, TEXT), ProcessorCases::window)),
            new Case("session", b -> process(b, Stores.sessionStoreBuilder(
                Stores.inMemorySessionStore("state", ofSeconds(20)), TEXT, TEXT), ProcessorCases::session)),
            new Case("stream-time", b -> process(b, keyValue(), c -> punctuate(c, PunctuationType.STREAM_TIME))),
            new Case("wall-clock", b -> process(b, keyValue(), c -> punctuate(c, PunctuationType.WALL_CLOCK_TIME))));
    }

    static Consumer<Record<String, String>> keyValue(ProcessorContext<String, String> c) {
        KeyValueStore<String, String> store = c.getStateStore("state");
        return r -> {
            StringBuilder seen = new StringBuilder(store.get(r.key()) + " " + c.recordMetadata().get().topic() + c.recordMetadata().get().offset() + " " + c.currentStreamTimeMs());
            if (r.value() == null) {
                store.delete(r.key());
            } else {
                store.put(r.key(), r.value());
            }
            list(store.range("b", "c")).forEach(e -> seen.append(" " + e.key + "=" + e.value));
            c.forward(r.withValue(seen.toString()));
        };
    }

    static Consumer<Record<String, String>> window(ProcessorContext<String, String> c) {
        WindowStore<String, String> store = c.getStateStore("state");
        return r -> {
            long start = r.timestamp() / 2000 * 2000;
            StringBuilder seen = new StringBuilder("" + store.fetch(r.key(), start));
            store.put(r.key(), r.value(), start);
            list(store.fetch(r.key(), Math.max(0, start - 24_000), start + 2000)).forEach(e -> seen.append(" " + e.key + "=" + e.value));
            seen.append(" " + list(store.fetchAll(Math.max(0, start - 6000), start)).size());
            c.forward(r.withValue(seen.toString()));
        };
    }

    static Consumer<Record<String, String>> session(ProcessorContext<String, String> c) {
        SessionStore<String, String> store = c.getStateStore("state");
        return r -> {
            long t = r.timestamp();
            List<KeyValue<Windowed<String>, String>> found = list(store.findSessions(r.key(), t - 3000, t + 1000));
            // The order differs between Java's kinds of stores. This is that of RocksDB.
            found.sort(java.util.Comparator.<KeyValue<Windowed<String>, String>>comparingLong(e -> e.key.window().end()).thenComparingLong(e -> e.key.window().start()));
            StringBuilder seen = new StringBuilder();
            for (var e : found) {
                seen.append(" " + e.key.window().start() + "-" + e.key.window().end() + "=" + e.value);
                if (r.value() == null) {
                    store.remove(e.key);
                }
            }
            if (r.value() != null) {
                store.put(new Windowed<>(r.key(), new SessionWindow(t, t + 1000L * r.value().length())), r.value());
            }
            c.forward(r.withValue(seen.toString()));
        };
    }

    /** One punctuator empties the store, and another cancels itself at its third call. */
    static Consumer<Record<String, String>> punctuate(ProcessorContext<String, String> c, PunctuationType type) {
        KeyValueStore<String, String> store = c.getStateStore("state");
        c.schedule(ofSeconds(5), type, time -> {
            for (var e : list(store.all())) {
                store.delete(e.key);
                c.forward(new Record<>(e.key, e.value, time));
            }
        });
        int[] calls = {0};
        Cancellable[] tick = {null};
        tick[0] = c.schedule(java.time.Duration.ofMillis(3001), type, time -> {
            c.forward(new Record<>("tick", "" + c.currentSystemTimeMs(), time));
            if (++calls[0] == 3) {
                tick[0].cancel();
            }
        });
        return r -> store.put(r.key(), r.value());
    }
}
