import com.fasterxml.jackson.databind.*;
import java.io.File;
import java.lang.reflect.Proxy;
import java.nio.charset.StandardCharsets;
import java.util.*;
import org.apache.kafka.connect.data.SchemaAndValue;
import org.apache.kafka.connect.json.JsonConverter;
import org.apache.kafka.connect.sink.*;

/** Runs Debezium's JDBC sink without a worker. It reads jobs from one file, and writes the error of each, or "", to another. */
public class Sinks {
    static final ObjectMapper JSON = new ObjectMapper();
    static final JsonConverter CONVERTER = new JsonConverter();

    public static void main(String[] args) throws Exception {
        CONVERTER.configure(Map.of("schemas.enable", "true", "replace.null.with.default", "false"), false);
        var errors = new ArrayList<String>();
        SinkTask task = null;
        JsonNode running = null;
        for (JsonNode job : JSON.readTree(new File(args[0]))) {
            try {
                if (!job.get("Config").equals(running)) {
                    if (task != null) {
                        task.stop();
                    }
                    task = null;
                    task = start(JSON.treeToValue(job.get("Config"), HashMap.class));
                    running = job.get("Config");
                }
                long offset = 0;
                for (JsonNode record : job.get("Records")) {
                    task.put(List.of(recordOf(record, offset++)));
                }
                task.put(List.of()); // A task throws the error of a call in the next one.
                errors.add("");
            } catch (Throwable e) {
                while (e.getCause() != null) {
                    e = e.getCause();
                }
                errors.add(e.toString());
                running = null;
            }
        }
        JSON.writeValue(new File(args[1]), errors);
        Runtime.getRuntime().halt(0);
    }

    static SinkTask start(Map<String, String> config) throws Exception {
        var task = (SinkTask) Class.forName("io.debezium.connector.jdbc.JdbcSinkConnectorTask").getConstructor().newInstance();
        task.initialize((SinkTaskContext) Proxy.newProxyInstance(Sinks.class.getClassLoader(), new Class<?>[] {SinkTaskContext.class}, (p, m, a) -> null));
        task.start(config);
        return task;
    }

    static SinkRecord recordOf(JsonNode json, long offset) {
        SchemaAndValue key = decode(json.get("Key"));
        SchemaAndValue value = decode(json.get("Value"));
        var record = new SinkRecord(json.get("Topic").asText(), 0, key.schema(), key.value(), value.schema(), value.value(), offset);
        json.get("Headers").forEach(header -> record.headers().addString(header.get(0).asText(), header.get(1).asText()));
        return record;
    }

    static SchemaAndValue decode(JsonNode text) {
        return text.asText().isEmpty() ? SchemaAndValue.NULL : CONVERTER.toConnectData("", text.asText().getBytes(StandardCharsets.UTF_8));
    }
}
