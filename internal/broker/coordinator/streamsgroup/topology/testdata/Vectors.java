// Prints how Apache Kafka 4.4.0 configures seeded topologies, one JSON object a line.
// To record the vectors again:
//
//     oracle java testdata/Vectors.java 300 > testdata/vectors.jsonl
import java.lang.reflect.Proxy;
import java.util.*;

import com.fasterxml.jackson.databind.ObjectMapper;
import org.apache.kafka.common.errors.StreamsInvalidTopologyException;
import org.apache.kafka.common.utils.Time;
import org.apache.kafka.coordinator.common.runtime.CoordinatorMetadataImage;
import org.apache.kafka.coordinator.group.generated.StreamsGroupTopologyValue;
import org.apache.kafka.coordinator.group.generated.StreamsGroupTopologyValue.*;
import org.apache.kafka.coordinator.group.streams.StreamsTopology;
import org.apache.kafka.coordinator.group.streams.topics.*;
import org.slf4j.helpers.NOPLogger;

public class Vectors {
    static Random random;

    static boolean oneIn(int n) { return random.nextInt(n) == 0; }

    static <T> T fake(Class<T> type, java.lang.reflect.InvocationHandler handler) {
        return type.cast(Proxy.newProxyInstance(type.getClassLoader(), new Class<?>[] {type}, handler));
    }

    static CoordinatorMetadataImage image(Map<String, Integer> topics) {
        return fake(CoordinatorMetadataImage.class, (p, m, args) -> Optional.ofNullable(topics.get(args[0]))
            .map(n -> fake(CoordinatorMetadataImage.TopicMetadata.class, (q, k, a) -> k.getName().equals("name") ? args[0] : n)));
    }

    static List<Short> some(int n) {
        List<Short> indexes = new ArrayList<>();
        for (short i = 0; i < n; i++) if (!oneIn(3)) indexes.add(i);
        return indexes;
    }

    static List<Subtopology> topology(Map<String, Integer> topics) {
        List<Subtopology> all = new ArrayList<>();
        int n = oneIn(20) ? 13 : 1 + random.nextInt(4), sources = 0, repartitions = 0, changelogs = 0;
        int usual = 1 + random.nextInt(6), missing = oneIn(15) ? 2 : 1000, odd = oneIn(2) ? 2 : 10;
        for (int i = 0; i < n; i++) all.add(new Subtopology().setSubtopologyId(Integer.toString(i)));
        Collections.shuffle(all, random);
        for (int i = 0; i < n; i++) {
            Subtopology s = all.get(i);
            for (int k = i == 0 && !oneIn(15) ? 0 : random.nextInt(3); k > 0; k--) {
                String name = "r" + repartitions++;
                s.repartitionSourceTopics().add(new TopicInfo().setName(name).setPartitions(oneIn(5) ? 1 + random.nextInt(6) : 0));
                for (int w = oneIn(40) ? 0 : oneIn(5) ? 2 : 1; w > 0; w--) {
                    List<String> sinks = all.get(random.nextInt(i == 0 || oneIn(10) ? n : i)).repartitionSinkTopics();
                    if (!sinks.contains(name)) sinks.add(name);
                }
            }
            int least = s.repartitionSourceTopics().isEmpty() && !oneIn(60) ? 1 : 0;
            for (int k = least + random.nextInt(2); k > 0; k--) {
                String name = "in" + sources++;
                s.sourceTopics().add(name);
                if (!oneIn(missing)) topics.put(name, oneIn(odd) ? 1 + random.nextInt(6) : usual);
            }
            for (int k = random.nextInt(3); k > 0; k--) {
                String name = oneIn(20) ? "shared" + k : "c" + changelogs++;
                if (k == 1 && !s.sourceTopics().isEmpty() && oneIn(10)) name = s.sourceTopics().get(0);
                s.stateChangelogTopics().add(new TopicInfo().setName(name));
            }
            for (int k = oneIn(8) ? 2 : random.nextInt(2); k > 0; k--) {
                s.copartitionGroups().add(new CopartitionGroup().setSourceTopics(some(s.sourceTopics().size()))
                    .setRepartitionSourceTopics(some(s.repartitionSourceTopics().size())));
            }
        }
        return all;
    }

    static List<Object> plain(List<TopicInfo> topics) {
        List<Object> list = new ArrayList<>();
        for (TopicInfo t : topics) list.add(new TreeMap<>(Map.of("Name", t.name(), "Partitions", t.partitions())));
        return list;
    }

    static Map<String, Object> plain(Subtopology s) {
        List<Object> groups = new ArrayList<>();
        for (CopartitionGroup g : s.copartitionGroups())
            groups.add(new TreeMap<>(Map.of("SourceTopics", g.sourceTopics(), "RepartitionSourceTopics", g.repartitionSourceTopics())));
        Map<String, Object> m = new TreeMap<>(Map.of("SubtopologyID", s.subtopologyId(), "SourceTopics", s.sourceTopics(),
            "RepartitionSinkTopics", s.repartitionSinkTopics(), "RepartitionSourceTopics", plain(s.repartitionSourceTopics()),
            "StateChangelogTopics", plain(s.stateChangelogTopics()), "CopartitionGroups", groups));
        m.values().removeIf(v -> v instanceof List<?> l && l.isEmpty());
        return m;
    }

    // step records one answer, and returns the topics that Kafka would create.
    static Map<String, Integer> step(List<Subtopology> all, Map<String, Integer> topics, List<Object> steps) {
        Map<String, Integer> create = new TreeMap<>(), tasks = new TreeMap<>();
        String answer;
        try {
            ConfiguredTopology c = InternalTopicManager.configureTopics(NOPLogger.NOP_LOGGER, "g", "m", 0,
                StreamsTopology.fromRecord(new StreamsGroupTopologyValue().setSubtopologies(all)), image(topics), Time.SYSTEM);
            c.internalTopicsToBeCreated().forEach((name, t) -> create.put(name, t.numPartitions()));
            c.subtopologies().ifPresent(m -> m.forEach((id, s) -> tasks.put(id, s.numberOfTasks())));
            answer = c.topicConfigurationException().map(e -> e.status().code() + " " + e.getMessage()).orElse("ready");
        } catch (StreamsInvalidTopologyException e) {
            answer = "invalid " + e.getMessage();
        } catch (RuntimeException e) {
            answer = "crash " + e;
        }
        steps.add(new TreeMap<>(Map.of("Topics", new TreeMap<>(topics), "Answer", answer, "Tasks", tasks, "Create", create)));
        return create;
    }

    public static void main(String[] args) throws Exception {
        ObjectMapper json = new ObjectMapper();
        for (int seed = 0; seed < Integer.parseInt(args[0]); seed++) {
            random = new Random(new Random(seed).nextLong());
            Map<String, Integer> topics = new TreeMap<>();
            List<Subtopology> all = topology(topics);
            List<Object> steps = new ArrayList<>();
            Map<String, Integer> create = step(all, topics, steps);
            if (!create.isEmpty()) {
                int wrong = oneIn(3) ? 3 : 1000;
                create.forEach((name, n) -> topics.put(name, oneIn(wrong) ? n + 1 : n));
                step(all, topics, steps);
            }
            System.out.println(json.writeValueAsString(new TreeMap<>(Map.of("Subtopologies", all.stream().map(Vectors::plain).toList(), "Steps", steps))));
        }
    }
}
