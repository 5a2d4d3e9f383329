import java.util.List;
import java.util.function.Consumer;
import org.apache.kafka.streams.StreamsBuilder;

/**
 * A topology to record. A class named GroupCases lists its cases in a static method cases(), and
 * their recordings are group/NAME.gz. The default serdes are those of strings.
 */
final class Case {
    final String name;
    final Consumer<StreamsBuilder> topology;
    List<String> topics = List.of("in");
    int records = 80;
    /** If not null, whether Java's cache is on, whatever the run's setting is. */
    Boolean cache;
    List<Boolean> runs = List.of(true, false);

    Case(String name, Consumer<StreamsBuilder> topology) {
        this.name = name;
        this.topology = topology;
    }

    /** Sets the input topics. Each record goes to a random one. */
    Case topics(String... names) {
        topics = List.of(names);
        return this;
    }

    /** Sets the number of input records of a run. */
    Case records(int n) {
        records = n;
        return this;
    }

    /** Runs with only one setting of the cache. The caller says why. */
    Case onlyWithCache(boolean on) {
        runs = List.of(on);
        return this;
    }

    /** Compares both of our cache settings with one of Java's. The caller says why. */
    Case javaCache(boolean on) {
        cache = on;
        return this;
    }
}
