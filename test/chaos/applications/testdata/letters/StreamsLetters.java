import java.util.Properties;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.errors.LogAndContinueExceptionHandler;
import org.apache.kafka.streams.kstream.Consumed;

/** Makes a dead letter of each value that has not four bytes. The arguments are the brokers, a topic and its dead-letter topic. */
public class StreamsLetters {
    public static void main(String[] args) throws InterruptedException {
        var builder = new StreamsBuilder();
        builder.stream(args[1], Consumed.with(Serdes.String(), Serdes.Integer())).foreach((key, value) -> {});
        var settings = new Properties();
        settings.put("bootstrap.servers", args[0]);
        settings.put("application.id", args[1]);
        settings.put("processing.guarantee", "exactly_once_v2");
        settings.put("deserialization.exception.handler", LogAndContinueExceptionHandler.class);
        settings.put("errors.dead.letter.queue.topic.name", args[2]);
        new KafkaStreams(builder.build(), settings).start();
        Thread.currentThread().join();
    }
}
