import static java.time.Duration.ofSeconds;

import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import org.apache.kafka.common.utils.Bytes;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.kstream.*;
import org.apache.kafka.streams.processor.api.Processor;
import org.apache.kafka.streams.processor.api.ProcessorContext;
import org.apache.kafka.streams.processor.api.Record;
import org.apache.kafka.streams.state.KeyValueStore;
import org.apache.kafka.streams.state.Stores;
import org.apache.kafka.streams.state.VersionedKeyValueStore;
import org.apache.kafka.streams.state.VersionedRecord;

/** Versioned stores. differential_versioned_test.go has the same topologies. */
final class VersionedCases {
    static final List<Case> ALL = new ArrayList<>();

    /** Java never caches a versioned store, so only our side depends on the setting. */
    static void add(String name, Consumer<StreamsBuilder> topology, String... topics) {
        ALL.add(new Case(name, topology).topics(topics).records(150).onlyWithCache(true));
    }

    static List<Case> cases() {
        add("table", b -> table(b, 6).toStream().to("out"), "other");
        add("table-derived", b -> derived(table(b, 6)).toStream().to("out"), "other");
        for (String how : List.of("inner", "left")) {
            add("lookup-" + how, b -> JoinCases.lookup(how, b.stream("in"), table(b, 6)), "in", "other");
            add("grace-" + how, b -> grace(how, b.stream("in"), table(b, 10), 4), "in", "other");
        }
        add("lookup-no-history", b -> JoinCases.lookup("left", b.stream("in"), table(b, 0)), "in", "other");
        add("lookup-derived", b -> JoinCases.lookup("left", b.stream("in"), derived(table(b, 20))), "in", "other");
        add("lookup-rekeyed", b -> JoinCases.lookup("left", b.stream("in"), JoinCases.rekeyed(b.stream("other"), "keys").toTable(store(6))), "in", "other");
        add("grace-zero", b -> grace("left", b.stream("in"), table(b, 6), 0), "in", "other");
        add("processor", VersionedCases::processor, "in");
        return ALL;
    }

    static Materialized<String, String, KeyValueStore<Bytes, byte[]>> store(int history) {
        return Materialized.as(Stores.persistentVersionedKeyValueStore("right", ofSeconds(history)));
    }

    static KTable<String, String> table(StreamsBuilder b, int history) {
        return b.table("other", store(history));
    }

    static KTable<String, String> derived(KTable<String, String> t) {
        return JoinCases.early(t).mapValues((k, v) -> k + v);
    }

    /** Java's left join fails at a null key, which its buffer refuses. */
    static void grace(String how, KStream<String, String> s, KTable<String, String> t, int grace) {
        Joined<String, String, String> joined = Joined.with(JoinCases.TEXT, JoinCases.TEXT, JoinCases.TEXT, "join", ofSeconds(grace));
        (how.equals("inner") ? s.join(t, JoinCases.PAIR, joined) : s.filter((k, v) -> k != null).leftJoin(t, JoinCases.PAIR, joined)).to("out");
    }

    /** Writes each record to a store, and emits the latest version and the one of three seconds before. */
    static void processor(StreamsBuilder b) {
        b.addStateStore(Stores.versionedKeyValueStoreBuilder(Stores.persistentVersionedKeyValueStore("versions", ofSeconds(6)), JoinCases.TEXT, JoinCases.TEXT));
        JoinCases.in(b).process(() -> new Processor<String, String, String, String>() {
            ProcessorContext<String, String> context;
            VersionedKeyValueStore<String, String> store;

            @Override
            public void init(ProcessorContext<String, String> c) {
                context = c;
                store = c.getStateStore("versions");
            }

            @Override
            public void process(Record<String, String> r) {
                if (r.key() != null) {
                    boolean stored = store.put(r.key(), r.value(), r.timestamp()) != VersionedKeyValueStore.PUT_RETURN_CODE_NOT_PUT;
                    context.forward(r.withValue(stored + "," + text(store.get(r.key())) + "," + text(store.get(r.key(), r.timestamp() - 3000))));
                }
            }
        }, "versions").to("out");
    }

    static String text(VersionedRecord<String> v) {
        return v == null ? "none" : v.value() + "@" + v.timestamp();
    }
}
