import static java.time.Duration.ofSeconds;

import java.lang.reflect.Field;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import org.apache.kafka.common.serialization.Serde;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.kstream.*;
import org.apache.kafka.streams.processor.api.FixedKeyProcessor;
import org.apache.kafka.streams.processor.api.FixedKeyProcessorContext;
import org.apache.kafka.streams.processor.api.FixedKeyRecord;
import org.apache.kafka.streams.processor.internals.InternalProcessorContext;
import org.apache.kafka.streams.processor.internals.ProcessorNode;
import org.apache.kafka.streams.state.BuiltInDslStoreSuppliers;

/** All joins. differential_join_test.go has the same topologies. */
final class JoinCases {
    static final Serde<String> TEXT = Serdes.String();
    static final ValueJoiner<String, String, String> PAIR = (l, r) -> l + "+" + r;
    static final List<Case> ALL = new ArrayList<>();

    static void add(String name, Consumer<StreamsBuilder> topology) {
        ALL.add(new Case(name, topology).topics("in", "other").records(100));
    }

    static List<Case> cases() {
        for (String how : List.of("inner", "left", "outer")) {
            streams(how);
            tables(how);
            if (!how.equals("outer")) {
                lookups(how);
                foreign(how);
            }
        }
        return ALL;
    }

    static KStream<String, String> in(StreamsBuilder b) {
        return b.stream("in");
    }

    static KStream<String, String> other(StreamsBuilder b) {
        return b.stream("other");
    }

    static KTable<String, String> left(StreamsBuilder b) {
        return b.table("in", Materialized.as("left"));
    }

    static KTable<String, String> right(StreamsBuilder b) {
        return b.table("other", Materialized.as("right"));
    }

    /** The key that a value refers to. Values that begin with d refer to none. */
    static String reference(String v) {
        return v == null || v.startsWith("d") ? null : OperatorCases.initial(v);
    }

    static KStream<String, String> rekeyed(KStream<String, String> s, String name) {
        return s.selectKey((k, v) -> reference(v)).repartition(Repartitioned.as(name));
    }

    static KTable<String, String> early(KTable<String, String> t) {
        return t.filter((k, v) -> OperatorCases.early(v));
    }

    static KTable<String, String> reduced(KStream<String, String> s, String name) {
        return s.groupByKey().reduce(OperatorCases::concat, Materialized.as(name));
    }

    static void regroup(KTable<String, String> t) {
        OperatorCases.regroup(t).aggregate(() -> "", (k, v, a) -> OperatorCases.concat(a, v), (k, v, a) -> OperatorCases.concat(a, "-" + v),
            Materialized.as("folded")).toStream().to("out");
    }

    static JoinWindows window(int before, int after, int grace) {
        return JoinWindows.ofTimeDifferenceAndGrace(ofSeconds(100), ofSeconds(grace)).before(ofSeconds(before)).after(ofSeconds(after));
    }

    static void streams(String how) {
        add("streams-" + how, b -> join(how, in(b), other(b), window(3, 3, 2)));
        add("streams-" + how + "-rekeyed", b -> join(how, rekeyed(in(b), "keys"), other(b), window(1, 6, 0)));
        if (how.equals("outer")) {
            add("streams-outer-before", b -> join(how, in(b), other(b), window(7, 0, 1)));
            add("streams-outer-shifted", b -> join(how, in(b), other(b), window(-2, 9, 4)));
        }
        if (!how.equals("left")) {
            ALL.add(new Case("streams-" + how + "-self", b -> {
                KStream<String, String> in = in(b);
                join(how, in, how.equals("inner") ? in : in.filter((k, v) -> OperatorCases.early(v)), window(2, 2, 3));
            }));
        }
    }

    static void join(String how, KStream<String, String> left, KStream<String, String> right, JoinWindows w) {
        // The default stores: in those in memory, a null value also makes older records expire.
        StreamJoined<String, String, String> stores = StreamJoined.with(TEXT, TEXT, TEXT).withStoreName("join")
            .withDslStoreSuppliers(BuiltInDslStoreSuppliers.ROCKS_DB);
        (switch (how) {
            case "inner" -> left.join(right, PAIR, w, stores);
            case "left" -> unthrottled(left).leftJoin(unthrottled(right), PAIR, w, stores);
            default -> unthrottled(left).outerJoin(unthrottled(right), PAIR, w, stores);
        }).to("out");
    }

    /**
     * Turns off the second of two throttles on the search for expired records; Recorder turns off
     * the one by wall clock. A join skips the search until the record at which its last search ended
     * has expired, although older records may expire before. It forgets that record at a restart.
     */
    static KStream<String, String> unthrottled(KStream<String, String> s) {
        return s.processValues(() -> new FixedKeyProcessor<String, String, String>() {
            FixedKeyProcessorContext<String, String> context;

            @Override
            public void init(FixedKeyProcessorContext<String, String> c) {
                context = c;
            }

            @Override
            public void process(FixedKeyRecord<String, String> r) {
                ProcessorNode<?, ?, ?, ?> join = ((InternalProcessorContext<?, ?>) context).currentNode().children().get(0).children().get(0);
                try {
                    Object processor = field(join, "processor").get(join);
                    Object tracker = field(processor, "sharedTimeTracker").get(processor);
                    field(tracker, "minTime").setLong(tracker, Long.MIN_VALUE / 2);
                } catch (ReflectiveOperationException e) {
                    throw new IllegalStateException(e);
                }
                context.forward(r);
            }
        });
    }

    static Field field(Object o, String name) throws NoSuchFieldException {
        for (Class<?> c = o.getClass(); c != null; c = c.getSuperclass()) {
            for (Field f : c.getDeclaredFields()) {
                if (f.getName().equals(name)) {
                    f.setAccessible(true);
                    return f;
                }
            }
        }
        throw new NoSuchFieldException(name);
    }

    static KTable<String, String> join(String how, KTable<String, String> left, KTable<String, String> right) {
        return switch (how) {
            case "inner" -> left.join(right, PAIR);
            case "left" -> left.leftJoin(right, PAIR);
            default -> left.outerJoin(right, PAIR);
        };
    }

    static void tables(String how) {
        add("tables-" + how, b -> join(how, left(b), right(b)).toStream().to("out"));
        add("tables-" + how + "-filtered", b -> join(how, early(left(b)), right(b).mapValues((k, v) -> k + v)).toStream().to("out"));
        add("tables-" + how + "-aggregated", b -> join(how, reduced(in(b), "left"), early(right(b))).toStream().to("out"));
        add("tables-" + how + "-regrouped", b -> regroup(join(how, left(b), right(b))));
        ALL.add(new Case("tables-" + how + "-chained", b -> join(how, join(how, left(b), right(b)), b.table("third", Materialized.as("third")))
            .toStream().to("out")).topics("in", "other", "third").records(120));
    }

    static void lookup(String how, KStream<String, String> s, KTable<String, String> t) {
        (how.equals("inner") ? s.join(t, PAIR) : s.leftJoin(t, PAIR)).to("out");
    }

    static void lookups(String how) {
        add("lookup-" + how, b -> lookup(how, in(b), right(b)));
        add("lookup-" + how + "-rekeyed", b -> lookup(how, rekeyed(in(b), "keys"), right(b)));
        add("lookup-" + how + "-derived", b -> lookup(how, in(b), early(reduced(other(b), "right")).mapValues((k, v) -> k + v)));
        add("global-" + how, b -> {
            GlobalKTable<String, String> t = b.globalTable("other", Materialized.as("right"));
            KeyValueMapper<String, String, String> key = (k, v) -> reference(v);
            (how.equals("inner") ? in(b).join(t, key, PAIR) : in(b).leftJoin(t, key, PAIR)).to("out");
        });
    }

    static KTable<String, String> foreign(String how, KTable<String, String> left, KTable<String, String> right) {
        TableJoined<String, String> name = TableJoined.as("join");
        java.util.function.Function<String, String> key = JoinCases::reference;
        return how.equals("inner") ? left.join(right, key, PAIR, name) : left.leftJoin(right, key, PAIR, name);
    }

    /** Java's foreign-key join takes an empty right value for a missing one, and ours does not. */
    static KTable<String, String> nonEmpty(KStream<String, String> s) {
        return s.filter((k, v) -> !"".equals(v)).toTable(Materialized.as("right"));
    }

    static void foreign(String how) {
        add("foreign-" + how, b -> foreign(how, left(b), nonEmpty(other(b))).toStream().to("out"));
        add("foreign-" + how + "-derived", b -> foreign(how, left(b).mapValues((k, v) -> v + "-".repeat(v.hashCode() % 40), Materialized.as("long")),
            early(nonEmpty(other(b)))).toStream().to("out"));
    }
}
