import java.util.HashMap;
import java.util.Map;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.kafka.annotation.BackOff;
import org.springframework.kafka.annotation.EnableKafka;
import org.springframework.kafka.annotation.KafkaListener;
import org.springframework.kafka.annotation.RetryableTopic;
import org.springframework.kafka.config.ConcurrentKafkaListenerContainerFactory;
import org.springframework.kafka.core.DefaultKafkaConsumerFactory;
import org.springframework.kafka.core.DefaultKafkaProducerFactory;
import org.springframework.kafka.core.KafkaAdmin;
import org.springframework.kafka.core.KafkaTemplate;
import org.springframework.kafka.listener.DeadLetterPublishingRecoverer;
import org.springframework.kafka.listener.DefaultErrorHandler;
import org.springframework.scheduling.TaskScheduler;
import org.springframework.scheduling.concurrent.ThreadPoolTaskScheduler;
import org.springframework.util.backoff.FixedBackOff;

/** Makes a dead letter of each value that is no number, at once or after retry topics. The system properties are bootstrap and topic. */
@Configuration
@EnableKafka
public class SpringLetters {
    public static void main(String[] args) throws InterruptedException {
        new AnnotationConfigApplicationContext(SpringLetters.class, args[0].equals("retry") ? Retrier.class : Recoverer.class);
        Thread.currentThread().join();
    }

    public static class Recoverer {
        @KafkaListener(topics = "${topic}", groupId = "${topic}")
        public void handle(String value) {
            Integer.parseInt(value);
        }
    }

    public static class Retrier {
        @RetryableTopic(attempts = "3", backOff = @BackOff(delay = 100, multiplier = 2), numPartitions = "2")
        @KafkaListener(topics = "${topic}", groupId = "${topic}")
        public void handle(String value) {
            Integer.parseInt(value);
        }
    }

    @Bean
    KafkaTemplate<String, String> defaultRetryTopicKafkaTemplate() {
        return new KafkaTemplate<>(new DefaultKafkaProducerFactory<>(connection(), new StringSerializer(), new StringSerializer()));
    }

    @Bean
    ConcurrentKafkaListenerContainerFactory<String, String> kafkaListenerContainerFactory() {
        var settings = connection();
        settings.put("auto.offset.reset", "earliest");
        var containers = new ConcurrentKafkaListenerContainerFactory<String, String>();
        containers.setConsumerFactory(new DefaultKafkaConsumerFactory<>(settings, new StringDeserializer(), new StringDeserializer()));
        containers.setCommonErrorHandler(new DefaultErrorHandler(new DeadLetterPublishingRecoverer(defaultRetryTopicKafkaTemplate()), new FixedBackOff(0, 0)));
        return containers;
    }

    @Bean
    KafkaAdmin admin() {
        return new KafkaAdmin(connection());
    }

    @Bean
    TaskScheduler scheduler() {
        return new ThreadPoolTaskScheduler();
    }

    static Map<String, Object> connection() {
        return new HashMap<>(Map.of("bootstrap.servers", System.getProperty("bootstrap")));
    }
}
