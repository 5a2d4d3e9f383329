import static java.time.Duration.ofSeconds;

import java.util.ArrayList;
import java.util.List;
import java.util.function.Function;
import org.apache.kafka.common.serialization.Serde;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.common.utils.Bytes;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.kstream.*;
import org.apache.kafka.streams.processor.StateStore;
import org.apache.kafka.streams.state.KeyValueStore;

/** Windows and suppression. differential_window_test.go has the same topologies. */
final class WindowCases {
    static final Serde<String> TEXT = Serdes.String();
    static final Serde<Windowed<String>> WINDOW = WindowedSerdes.timeWindowedSerdeFrom(String.class, 10_000);
    static final Serde<Windowed<String>> SESSION = WindowedSerdes.sessionWindowedSerdeFrom(String.class);
    static final Aggregator<String, String, String> ADD = (k, v, a) -> OperatorCases.concat(a, v);
    static final Merger<String, String> MERGE = (k, a, b) -> OperatorCases.concat(a, b);

    static KGroupedStream<String, String> in(StreamsBuilder b) {
        return b.stream("in", Consumed.with(TEXT, TEXT)).groupByKey();
    }

    static <S extends StateStore> Materialized<String, String, S> store() {
        return Materialized.<String, String, S>as("windows").withKeySerde(TEXT).withValueSerde(TEXT);
    }

    static <V> void write(KTable<Windowed<String>, V> t, Serde<Windowed<String>> key, Serde<V> value) {
        t.toStream().to("out", Produced.with(key, value));
    }

    static <V> KTable<Windowed<String>, V> last(KTable<Windowed<String>, V> t) {
        return t.suppress(Suppressed.untilWindowCloses(Suppressed.BufferConfig.unbounded()).withName("held"));
    }

    static <K, V> KTable<K, V> limit(KTable<K, V> t, int seconds) {
        return t.suppress(Suppressed.<K>untilTimeLimit(ofSeconds(seconds), Suppressed.BufferConfig.unbounded()).withName("held"));
    }

    static List<Case> cases() {
        List<Case> all = new ArrayList<>();
        for (int grace : new int[] {0, 5}) {
            String suffix = grace == 0 ? "-no-grace" : "";
            TimeWindows tumbling = TimeWindows.ofSizeAndGrace(ofSeconds(10), ofSeconds(grace)), hopping = tumbling.advanceBy(ofSeconds(4));
            SlidingWindows sliding = SlidingWindows.ofTimeDifferenceAndGrace(ofSeconds(10), ofSeconds(grace));
            SessionWindows session = SessionWindows.ofInactivityGapAndGrace(ofSeconds(4), ofSeconds(grace));
            time(all, "tumbling" + suffix, b -> in(b).windowedBy(tumbling), b -> OperatorCases.cogroup(b).windowedBy(tumbling));
            time(all, "hopping" + suffix, b -> in(b).windowedBy(hopping), b -> OperatorCases.cogroup(b).windowedBy(hopping));
            time(all, "sliding" + suffix, b -> in(b).windowedBy(sliding), b -> OperatorCases.cogroup(b).windowedBy(sliding));
            sessions(all, "session" + suffix, session);
        }
        TimeWindows hopping = TimeWindows.ofSizeAndGrace(ofSeconds(10), ofSeconds(5)).advanceBy(ofSeconds(4));
        all.addAll(List.of(
            new Case("suppress", b -> limit(OperatorCases.table(b), 5).toStream().to("out")),
            new Case("suppress-zero", b -> limit(OperatorCases.table(b), 0).toStream().to("out")),
            new Case("suppress-windows", b -> write(limit(in(b).windowedBy(hopping).reduce(OperatorCases::concat, store()), 3), WINDOW, TEXT)),
            new Case("suppress-lookup", b -> b.<String, String>stream("other")
                .leftJoin(limit(OperatorCases.table(b), 5), (l, r) -> l + "," + r).to("out")).topics("in", "other"),
            new Case("final-filter", b -> write(last(in(b).windowedBy(hopping).reduce(OperatorCases::concat, store())
                .filter((k, v) -> v.length() % 3 != 0)), WINDOW, TEXT))));
        return all;
    }

    /**
     * Java's cache still returns windows that have expired in the store, for as long as it happens to
     * hold them. Sessions and cogroups can ask for such windows, so with a cache they keep all.
     */
    static <V, S extends StateStore> Materialized<String, V, S> keeping(Materialized<String, V, S> store) {
        return store.withRetention(ofSeconds(3600));
    }

    /**
     * Without a cache, Java's aggregations forward an old value for a new window, or none for a
     * session of one instant, and the buffer logs that. A copy of the table has the true old values.
     */
    static KTable<Windowed<String>, Long> copy(KTable<Windowed<String>, Long> t, Serde<Windowed<String>> key) {
        return t.toStream().toTable(Materialized.<Windowed<String>, Long, KeyValueStore<Bytes, byte[]>>as("copy").withKeySerde(key).withValueSerde(Serdes.Long()));
    }

    static void counts(List<Case> all, String name, Serde<Windowed<String>> key, Function<StreamsBuilder, KTable<Windowed<String>, Long>> count) {
        all.add(new Case(name + "-final", b -> write(last(count.apply(b)), key, Serdes.Long())).onlyWithCache(true));
        all.add(new Case(name + "-copy-final", b -> write(last(copy(count.apply(b), key)), key, Serdes.Long())).records(40));
    }

    static void time(List<Case> all, String name, Function<StreamsBuilder, TimeWindowedKStream<String, String>> one,
                     Function<StreamsBuilder, TimeWindowedCogroupedKStream<String, String>> two) {
        all.add(new Case(name, b -> write(one.apply(b).aggregate(() -> "", ADD, store()), WINDOW, TEXT)));
        counts(all, name, WINDOW, b -> one.apply(b).count(Materialized.as("windows")));
        if (!name.endsWith("no-grace")) {
            all.add(new Case(name + "-reduce", b -> write(one.apply(b).reduce(OperatorCases::concat, store()), WINDOW, TEXT)).records(50));
            all.add(new Case(name + "-cogroup", b -> write(two.apply(b).aggregate(() -> "", keeping(store())), WINDOW, TEXT)).topics("in", "other"));
        }
    }

    static void sessions(List<Case> all, String name, SessionWindows w) {
        all.add(new Case(name, b -> write(in(b).windowedBy(w).aggregate(() -> "", ADD, MERGE, keeping(store())), SESSION, TEXT)));
        all.add(new Case(name + "-expiry", b -> write(in(b).windowedBy(w).aggregate(() -> "", ADD, MERGE, store()), SESSION, TEXT)).onlyWithCache(false));
        counts(all, name, SESSION, b -> in(b).windowedBy(w).count(keeping(Materialized.as("windows"))));
        if (!name.endsWith("no-grace")) {
            all.add(new Case(name + "-reduce", b -> write(in(b).windowedBy(w).reduce(OperatorCases::concat, keeping(store())), SESSION, TEXT)));
            all.add(new Case(name + "-cogroup", b -> write(OperatorCases.cogroup(b).windowedBy(w).aggregate(() -> "", MERGE, keeping(store())), SESSION, TEXT))
                .topics("in", "other"));
        }
    }
}
