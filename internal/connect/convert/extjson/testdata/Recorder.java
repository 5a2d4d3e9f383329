// Answers the questions of recorded_test.go with the MongoDB Java driver, one a line.
// "w HEX" asks for a BSON document in each format, "c HEX" for the digest of the first format,
// and "p HEX" for the BSON of a text in UTF-8.

import com.mongodb.kafka.connect.source.json.formatter.*;
import java.io.*;
import java.nio.charset.StandardCharsets;
import java.util.*;
import org.bson.*;
import org.bson.codecs.*;
import org.bson.json.*;

@SuppressWarnings("deprecation")
public class Recorder {
    static JsonWriterSettings compact(JsonMode mode) {
        return JsonWriterSettings.builder().outputMode(mode).indent(true).indentCharacters("").newLineCharacters("").build();
    }

    public static void main(String[] args) throws Exception {
        var formats = List.of(new DefaultJson().getJsonWriterSettings(), new ExtendedJson().getJsonWriterSettings(),
                JsonWriterSettings.builder().build(), new SimplifiedJson().getJsonWriterSettings(),
                compact(JsonMode.STRICT), compact(JsonMode.RELAXED));
        var in = new BufferedReader(new InputStreamReader(System.in));
        var out = new PrintStream(new BufferedOutputStream(System.out), false, StandardCharsets.UTF_8);
        for (String line; (line = in.readLine()) != null; ) {
            byte[] data = HexFormat.of().parseHex(line.substring(2));
            if (line.startsWith("w")) {
                for (var format : formats) out.println(new RawBsonDocument(data).toJson(format));
                continue;
            }
            if (line.startsWith("c")) {
                byte[] text = new RawBsonDocument(data).toJson(formats.get(0)).getBytes(StandardCharsets.UTF_8);
                out.println(HexFormat.of().formatHex(java.security.MessageDigest.getInstance("SHA-256").digest(text)));
                continue;
            }
            try {
                var doc = new RawBsonDocument(BsonDocument.parse(new String(data, StandardCharsets.UTF_8)), new BsonDocumentCodec());
                ByteBuf bytes = doc.getByteBuffer();
                out.println(HexFormat.of().formatHex(bytes.array(), 0, bytes.remaining()));
            } catch (RuntimeException | AssertionError e) {
                out.println("error");
            }
        }
        out.close();
    }
}
