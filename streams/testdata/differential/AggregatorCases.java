import static java.time.Duration.ofSeconds;

import java.util.List;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.kstream.*;

/** Aggregators that return null. differential_aggregator_test.go has the same topologies. */
final class AggregatorCases {
    static final Initializer<String> INITIAL = () -> "^";

    /** Appends the key and the value, and deletes the aggregate if the value ends in one of the digits. */
    static Aggregator<String, String, String> append(String prefix, String digits) {
        return (k, v, a) -> v != null && v.matches(".*[" + digits + "]") ? null
            : OperatorCases.concat(a == null ? "^" : a, prefix + k + (v == null ? "?" : v));
    }

    static final Aggregator<String, String, String> ADD = append("", "05");

    /** Java also merges the first session into the initial value, which must then be neutral. */
    static final Merger<String, String> MERGE = (k, a, b) -> a == null || a.equals("^") ? b
        : b.matches(".*[123]") ? null : OperatorCases.concat(a, k + b);

    static CogroupedKStream<String, String> cogroup(StreamsBuilder b) {
        return WindowCases.in(b).cogroup(ADD).cogroup(b.<String, String>stream("other").groupByKey(), append("-", "1"));
    }

    static KTable<String, String> aggregate(StreamsBuilder b) {
        return WindowCases.in(b).aggregate(INITIAL, ADD, Materialized.as("folded"));
    }

    static List<Case> cases() {
        TimeWindows hopping = TimeWindows.ofSizeAndGrace(ofSeconds(10), ofSeconds(5)).advanceBy(ofSeconds(4));
        SlidingWindows sliding = SlidingWindows.ofTimeDifferenceAndGrace(ofSeconds(10), ofSeconds(5));
        SessionWindows session = SessionWindows.ofInactivityGapAndGrace(ofSeconds(4), ofSeconds(30));
        return List.of(
            new Case("aggregate", b -> aggregate(b).toStream().to("out")),
            new Case("cogroup", b -> cogroup(b).aggregate(INITIAL, Materialized.as("folded")).toStream().to("out")).topics("in", "other"),
            new Case("regroup", b -> OperatorCases.regroup(OperatorCases.table(b))
                .aggregate(INITIAL, ADD, append("-", "123"), Materialized.as("folded")).toStream().to("out")),
            // Without a cache, Java forwards the initial value as the old value of a new key.
            new Case("regroup-of-aggregate", b -> OperatorCases.regroup(aggregate(b))
                .count(Materialized.as("counts")).toStream().to("out", OperatorCases.COUNTS)).onlyWithCache(true),
            new Case("hopping", b -> WindowCases.write(WindowCases.in(b).windowedBy(hopping)
                .aggregate(INITIAL, ADD, WindowCases.store()), WindowCases.WINDOW, WindowCases.TEXT)),
            new Case("hopping-final", b -> WindowCases.write(WindowCases.last(WindowCases.in(b).windowedBy(hopping)
                .aggregate(INITIAL, ADD, WindowCases.store())), WindowCases.WINDOW, WindowCases.TEXT)).onlyWithCache(true),
            new Case("hopping-cogroup", b -> WindowCases.write(cogroup(b).windowedBy(hopping)
                .aggregate(INITIAL, WindowCases.keeping(WindowCases.store())), WindowCases.WINDOW, WindowCases.TEXT)).topics("in", "other"),
            new Case("sliding", b -> WindowCases.write(WindowCases.in(b).windowedBy(sliding)
                .aggregate(INITIAL, ADD, WindowCases.keeping(WindowCases.store())), WindowCases.WINDOW, WindowCases.TEXT)),
            new Case("session", b -> WindowCases.write(WindowCases.in(b).windowedBy(session)
                .aggregate(INITIAL, ADD, MERGE, WindowCases.keeping(WindowCases.store())), WindowCases.SESSION, WindowCases.TEXT)));
    }
}
