import com.fasterxml.jackson.databind.*;
import com.fasterxml.jackson.databind.node.*;
import java.io.*;
import java.lang.reflect.Proxy;
import java.nio.charset.StandardCharsets;
import java.util.*;
import org.apache.kafka.connect.data.Schema;
import org.apache.kafka.connect.json.JsonConverter;
import org.apache.kafka.connect.source.*;
import org.apache.kafka.connect.storage.OffsetStorageReader;

/**
 * Runs source tasks without a worker. Each line of the input is a request in JSON, and each line of
 * the output is the response to one: the records of a poll, or an error.
 */
public class Tasks {
    static final ObjectMapper JSON = new ObjectMapper();
    static final JsonConverter CONVERTER = new JsonConverter();
    static final Map<Integer, SourceTask> TASKS = new HashMap<>();

    public static void main(String[] args) throws Exception {
        var out = new PrintStream(new FileOutputStream(FileDescriptor.out), false, StandardCharsets.UTF_8);
        System.setOut(System.err);
        CONVERTER.configure(Map.of("schemas.enable", "true", "replace.null.with.default", "false"), false);
        var in = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (String line = in.readLine(); line != null; line = in.readLine()) {
            ObjectNode response = JSON.createObjectNode();
            try {
                handle(JSON.readTree(line), response);
            } catch (Throwable e) {
                var causes = new StringJoiner(": ");
                for (Throwable cause = e; cause != null; cause = cause.getCause()) {
                    causes.add(cause + " at " + Arrays.stream(cause.getStackTrace()).limit(cause.getCause() == null ? 4 : 1).toList());
                }
                response.put("Error", causes.toString());
            }
            out.println(response);
            out.flush();
        }
        Runtime.getRuntime().halt(0);
    }

    static void handle(JsonNode request, ObjectNode response) throws Exception {
        int id = request.get("Task").asInt();
        switch (request.get("Action").asText()) {
            case "start" -> start(id, JSON.treeToValue(request.get("Config"), HashMap.class));
            case "stop" -> TASKS.remove(id).stop();
            default -> poll(TASKS.get(id), response);
        }
    }

    static void start(int id, Map<String, String> config) throws Exception {
        var connector = (SourceConnector) Class.forName(config.get("connector.class")).getConstructor().newInstance();
        var task = (SourceTask) connector.taskClass().getConstructor().newInstance();
        var offsets = stub(OffsetStorageReader.class, Map.of("offsets", Map.of()));
        task.initialize(stub(SourceTaskContext.class, Map.of("configs", config, "offsetStorageReader", offsets)));
        TASKS.put(id, task);
        task.start(config);
    }

    static <T> T stub(Class<T> type, Map<String, Object> results) {
        return type.cast(Proxy.newProxyInstance(type.getClassLoader(), new Class<?>[] {type}, (p, m, a) -> results.get(m.getName())));
    }

    static void poll(SourceTask task, ObjectNode response) throws Exception {
        ArrayNode events = response.putArray("Events");
        for (SourceRecord r : Objects.requireNonNullElse(task.poll(), List.<SourceRecord>of())) {
            ObjectNode event = JSON.createObjectNode().put("Topic", r.topic());
            put(event, "Key", r.keySchema(), r.key());
            put(event, "Value", r.valueSchema(), r.value());
            ArrayNode headers = event.putArray("Headers");
            for (var h : r.headers()) {
                put(headers.addObject().put("Name", h.key()), "Value", h.schema(), h.value());
            }
            event.set("Offset", JSON.valueToTree(r.sourceOffset()));
            events.add(event);
            response.set("Partition", JSON.valueToTree(r.sourcePartition()));
        }
    }

    /** Adds the converter's text unchanged, so that numbers keep their digits. */
    static void put(ObjectNode object, String name, Schema schema, Object value) {
        if (value != null) {
            String text = new String(CONVERTER.fromConnectData("", schema, value), StandardCharsets.UTF_8);
            object.putRawValue(name, new com.fasterxml.jackson.databind.util.RawValue(text));
        }
    }
}
