import java.io.ByteArrayOutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.zip.CRC32;
import org.apache.avro.Schema;
import org.apache.avro.SchemaCompatibility;
import org.apache.avro.generic.GenericDatumReader;
import org.apache.avro.generic.GenericDatumWriter;
import org.apache.avro.io.DecoderFactory;
import org.apache.avro.io.EncoderFactory;

/**
 * Reads lines of a reader's schema, a writer's schema and JSON records, separated by tabs. For each it writes the
 * result (t or f), a checksum of both schemas as printed, and a checksum of the records in the binary encoding.
 */
public class AvroResults {
    public static void main(String[] args) throws Exception {
        StringBuilder out = new StringBuilder();
        for (String line : Files.readAllLines(Path.of(args[0]))) {
            String[] parts = line.split("\t");
            Schema reader = new Schema.Parser().parse(parts[0]), writer = new Schema.Parser().parse(parts[1]);
            boolean compatible = SchemaCompatibility.checkReaderWriterCompatibility(reader, writer).getType()
                == SchemaCompatibility.SchemaCompatibilityType.COMPATIBLE;
            ByteArrayOutputStream binary = new ByteArrayOutputStream();
            for (int i = 2; i < parts.length; i++) {
                Object record = new GenericDatumReader<>(writer).read(null, DecoderFactory.get().jsonDecoder(writer, parts[i]));
                new GenericDatumWriter<>(writer).write(record, EncoderFactory.get().directBinaryEncoder(binary, null));
            }
            out.append(String.format("%s %04x %04x\n", compatible ? "t" : "f",
                checksum((reader.toString() + writer).getBytes(StandardCharsets.UTF_8)), checksum(binary.toByteArray())));
        }
        Files.writeString(Path.of(args[1]), out);
    }

    static long checksum(byte[] data) {
        CRC32 crc = new CRC32();
        crc.update(data);
        return crc.getValue() & 0xffff;
    }
}
