import java.time.Duration;
import java.util.*;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.*;
import org.apache.kafka.streams.kstream.*;

/** The Java equivalent of examples/wordcount, until standard input ends. Arguments: bootstrap, state directory. */
public class WordCount {
    public static void main(String[] args) throws Exception {
        StreamsBuilder b = new StreamsBuilder();
        b.<String, String>stream("streams-plaintext-input")
            .flatMapValues(line -> Arrays.asList(line.toLowerCase(Locale.ROOT).split("\\W+")))
            .filter((key, word) -> !word.isEmpty())
            .groupBy((key, word) -> word)
            .count(Materialized.as("counts"))
            .toStream().to("streams-wordcount-output", Produced.valueSerde(Serdes.Long()));
        Properties p = new Properties();
        p.putAll(Map.of("application.id", "wordcount", "bootstrap.servers", args[0], "state.dir", args[1], "processing.guarantee", "exactly_once_v2",
            "default.key.serde", Serdes.StringSerde.class, "default.value.serde", Serdes.StringSerde.class,
            "consumer.session.timeout.ms", 6000, "consumer.heartbeat.interval.ms", 500));
        KafkaStreams streams = new KafkaStreams(b.build(), p);
        streams.start();
        while (System.in.read() >= 0) {
        }
        streams.close(Duration.ofSeconds(60));
    }
}
