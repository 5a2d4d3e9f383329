// Prints what the sticky assignor of Apache Kafka 4.4.0 makes of seeded groups, one JSON
// object a line. Each step starts from the result of the step before it.
// To record the vectors again:
//
//     oracle java testdata/Vectors.java 60 > testdata/vectors.jsonl
import java.util.*;

import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.databind.ObjectMapper;
import org.apache.kafka.coordinator.group.api.streams.assignor.*;
import org.apache.kafka.coordinator.group.streams.assignor.*;

public class Vectors {
    static Random random;

    @JsonInclude(JsonInclude.Include.NON_EMPTY)
    static class Member {
        public String ID = Long.toString(random.nextLong() >>> 44, 36), ProcessID;
        public Map<String, Set<Integer>> Active = Map.of(), Standby = Map.of();
        public Map<String, Map<Integer, Long>> Offsets = new TreeMap<>();
    }

    record Subtopology(String ID, int Tasks, boolean Stateful) {}

    record Shape(Map<String, Subtopology> all) implements TopologyDescriber {
        public List<String> subtopologies() { return new ArrayList<>(all.keySet()); }
        public int maxNumInputPartitions(String id) { return all.get(id).Tasks(); }
        public boolean isStateful(String id) { return all.get(id).Stateful(); }
    }

    static void addProcess(List<Member> members) {
        String process = "p" + Long.toString(random.nextLong() >>> 44, 36);
        for (int k = random.nextInt(3); k >= 0; k--) {
            Member m = new Member();
            m.ProcessID = process;
            members.add(m);
        }
    }

    // restart replaces a member by one without tasks that reports the state of the old one.
    static Member restart(Member old) {
        Member m = new Member();
        m.ProcessID = old.ProcessID;
        report(old.Active, m, 100);
        report(old.Standby, m, 98);
        return m;
    }

    static void report(Map<String, Set<Integer>> tasks, Member m, long least) {
        tasks.forEach((id, partitions) -> partitions.forEach(p ->
            m.Offsets.computeIfAbsent(id, k -> new TreeMap<>()).put(p, least + random.nextInt(3))));
    }

    static void change(List<Member> members) {
        Member one = members.get(random.nextInt(members.size()));
        switch (random.nextInt(6)) {
            case 0, 1 -> addProcess(members);
            case 2 -> { if (members.size() > 1) members.remove(one); }
            case 3 -> members.replaceAll(m -> m.ProcessID.equals(one.ProcessID) ? restart(m) : m);
            case 4 -> members.replaceAll(Vectors::restart);
            default -> { members.forEach(m -> report(m.Standby, m, 98)); members.remove(one); addProcess(members); }
        }
    }

    static Map<String, Set<Integer>> sorted(Map<String, Set<Integer>> tasks) {
        Map<String, Set<Integer>> out = new TreeMap<>();
        tasks.forEach((id, partitions) -> out.put(id, new TreeSet<>(partitions)));
        return out;
    }

    public static void main(String[] args) throws Exception {
        ObjectMapper json = new ObjectMapper();
        for (int seed = 0; seed < Integer.parseInt(args[0]); seed++) {
            random = new Random(new Random(seed).nextLong());
            Shape shape = new Shape(new TreeMap<>());
            for (int i = random.nextInt(3); i >= 0; i--)
                shape.all().put("" + i * 5, new Subtopology("" + i * 5, 1 + random.nextInt(9), random.nextInt(4) > 0));
            int standbys = random.nextInt(3);
            List<Member> members = new ArrayList<>();
            for (int i = random.nextInt(seed % 10 == 0 ? 9 : 3); i >= 0; i--) addProcess(members);
            for (int step = 0; step < 4; step++) {
                Map<String, MemberMetadataAndStateImpl> specs = new HashMap<>();
                members.sort(Comparator.comparing(m -> m.ID));
                for (Member m : members) specs.put(m.ID, new MemberMetadataAndStateImpl(Optional.empty(), Optional.empty(),
                    m.ProcessID, Map.of(), m.Active, m.Standby, Map.of(), m.Offsets, Map.of()));
                GroupAssignment result = new StickyTaskAssignor().assign(new GroupSpecImpl(specs, new AssignmentConfigsImpl(standbys, List.of())), shape);
                Object before = json.valueToTree(members);
                List<Object> want = new ArrayList<>();
                for (Member m : members) {
                    m.Active = sorted(result.members().get(m.ID).activeTasks());
                    m.Standby = sorted(result.members().get(m.ID).standbyTasks());
                    m.Offsets = new TreeMap<>();
                    want.add(new TreeMap<>(Map.of("Active", m.Active, "Standby", m.Standby)));
                }
                System.out.println(json.writeValueAsString(new TreeMap<>(Map.of("Subtopologies", shape.all().values(), "Standbys", standbys, "Members", before, "Want", want))));
                change(members);
            }
        }
    }
}
