import io.debezium.connector.postgresql.PostgresConnectorTask;
import java.io.PrintWriter;
import java.lang.reflect.Proxy;
import java.nio.charset.StandardCharsets;
import java.nio.file.*;
import java.sql.DriverManager;
import java.util.*;
import org.apache.kafka.connect.data.Schema;
import org.apache.kafka.connect.json.JsonConverter;
import org.apache.kafka.connect.source.*;
import org.apache.kafka.connect.storage.OffsetStorageReader;

// Runs Debezium's PostgreSQL task once for each directory given. A directory holds the connector's
// configuration and the statements to run after the snapshot. The events are written to events.jsonl.
public class Record {
  static final JsonConverter json = new JsonConverter();

  public static void main(String[] directories) throws Exception {
    json.configure(Map.of("schemas.enable", "true", "replace.null.with.default", "false"), false);
    int status = 0;
    try {
      for (String directory : directories) record(Path.of(directory));
    } catch (Throwable e) {
      e.printStackTrace();
      status = 1;
    }
    System.exit(status);
  }

  static void record(Path directory) throws Exception {
    Map<String, String> config = new HashMap<>();
    for (String line : Files.readAllLines(directory.resolve("config"))) config.put(line.split("=", 2)[0], line.split("=", 2)[1]);
    OffsetStorageReader offsets = new OffsetStorageReader() {
      public <T> Map<String, Object> offset(Map<String, T> partition) { return null; }
      public <T> Map<Map<String, T>, Map<String, Object>> offsets(Collection<Map<String, T>> partitions) { return new HashMap<>(); }
    };
    var task = new PostgresConnectorTask();
    task.initialize((SourceTaskContext) Proxy.newProxyInstance(Record.class.getClassLoader(), new Class<?>[] {SourceTaskContext.class},
        (proxy, method, args) -> switch (method.getName()) { case "configs" -> config; case "offsetStorageReader" -> offsets; default -> null; }));
    task.start(config);
    String url = "jdbc:postgresql://127.0.0.1:" + config.get("database.port") + "/" + config.get("database.dbname");
    long deadline = System.currentTimeMillis() + 60_000;
    try (var out = new PrintWriter(directory.resolve("events.jsonl").toFile(), StandardCharsets.UTF_8);
        var db = DriverManager.getConnection(url, config.get("database.user"), config.get("database.password"))) {
      // Each step ends with an event of the table "step", so that a step's DDL follows the events before it.
      for (String step : Files.readString(directory.resolve("steps")).split("\f", -1)) {
        for (String statement : step.split("\n")) if (!statement.isBlank()) db.createStatement().execute(statement);
        for (boolean done = false; !done; ) {
          if (System.currentTimeMillis() > deadline) throw new IllegalStateException(directory + ": no end of step " + step);
          for (SourceRecord record : Objects.requireNonNullElse(task.poll(), List.<SourceRecord>of())) {
            out.println(format(record));
            done |= record.topic().endsWith("step");
          }
        }
      }
    }
    task.stop();
  }

  static String format(SourceRecord record) {
    var headers = new StringJoiner(",", "[", "]");
    for (var h : record.headers()) headers.add("[\"" + h.key() + "\"," + text(h.schema(), h.value()) + "]");
    return "{\"topic\":\"" + record.topic() + "\",\"key\":" + text(record.keySchema(), record.key()) + ",\"value\":"
        + text(record.valueSchema(), record.value()) + ",\"headers\":" + headers + ",\"offset\":" + text(null, record.sourceOffset()) + "}";
  }

  static String text(Schema schema, Object value) {
    byte[] bytes = json.fromConnectData("", schema, value);
    return bytes == null ? "null" : new String(bytes, StandardCharsets.UTF_8);
  }
}
