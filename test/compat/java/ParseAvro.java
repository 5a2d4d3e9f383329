import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import org.apache.avro.Schema;

/** Parses schemas with Apache Avro. See the type printed in registry_texts_test.go. */
public class ParseAvro {
    public static void main(String[] args) throws Exception {
        ObjectMapper json = new ObjectMapper();
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (String line = input.readLine(); line != null; line = input.readLine()) {
            Schema.Parser parser = new Schema.Parser();
            try {
                for (JsonNode file : json.readTree(line).get("files")) {
                    parser.parse(file.get("text").asText());
                }
                System.out.println("ok");
            } catch (RuntimeException e) {
                System.out.println(json.writeValueAsString(e.toString()));
            }
        }
    }
}
