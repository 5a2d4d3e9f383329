import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.common.*;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;

/**
 * Joins the groups args[2..] on the topic args[1] until standard input ends. A group's name selects its
 * protocol. It prints "group partitions userData" whenever that changes.
 */
public class MixedGroups {
    static final Map<String, String> USER_DATA = new HashMap<>();

    /** Gives partition 0 to the member whose user data is "java", and partition 1 to the other. */
    public static class ByLanguage implements ConsumerPartitionAssignor, Configurable {
        private String group;

        public void configure(Map<String, ?> config) {
            group = (String) config.get("group.id");
        }

        public String name() {
            return "language";
        }

        public List<RebalanceProtocol> supportedProtocols() {
            return List.of(group.contains("cooperative") ? RebalanceProtocol.COOPERATIVE : RebalanceProtocol.EAGER);
        }

        public ByteBuffer subscriptionUserData(Set<String> topics) {
            return StandardCharsets.UTF_8.encode("java");
        }

        public GroupAssignment assign(Cluster cluster, GroupSubscription members) {
            Map<String, Assignment> result = new HashMap<>();
            members.groupSubscription().forEach((id, member) -> {
                String language = StandardCharsets.UTF_8.decode(member.userData()).toString();
                TopicPartition partition = new TopicPartition(member.topics().get(0), language.equals("java") ? 0 : 1);
                result.put(id, new Assignment(List.of(partition), StandardCharsets.UTF_8.encode("java-to-" + language)));
            });
            return new GroupAssignment(result);
        }

        public void onAssignment(Assignment assignment, ConsumerGroupMetadata metadata) {
            USER_DATA.put(group, StandardCharsets.UTF_8.decode(assignment.userData()).toString());
        }
    }

    public static void main(String[] args) throws Exception {
        Map<String, KafkaConsumer<byte[], byte[]>> consumers = new TreeMap<>();
        for (String group : Arrays.copyOfRange(args, 2, args.length)) {
            Map<String, Object> config = new HashMap<>(Map.of("bootstrap.servers", args[0], "group.id", group));
            if (group.contains("kip848")) {
                config.put("group.protocol", "consumer");
            } else {
                config.put("heartbeat.interval.ms", 200);
            }
            if (group.contains("custom")) {
                config.put("partition.assignment.strategy", List.of(ByLanguage.class));
            } else if (group.contains("sticky")) {
                config.put("partition.assignment.strategy", List.of(CooperativeStickyAssignor.class));
            }
            consumers.put(group, new KafkaConsumer<>(config, new ByteArrayDeserializer(), new ByteArrayDeserializer()));
            consumers.get(group).subscribe(List.of(args[1]));
        }
        Thread input = new Thread(() -> new Scanner(System.in).hasNext());
        input.setDaemon(true);
        input.start();
        Map<String, String> printed = new HashMap<>();
        while (input.isAlive()) {
            consumers.forEach((group, consumer) -> {
                consumer.poll(Duration.ofMillis(10));
                String state = consumer.assignment().stream().map(TopicPartition::partition).sorted().toList() + " " + USER_DATA.getOrDefault(group, "");
                if (!state.equals(printed.put(group, state))) {
                    System.out.println(group + " " + state);
                }
            });
        }
        Runtime.getRuntime().halt(0);
    }
}
