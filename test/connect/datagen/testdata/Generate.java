import io.confluent.avro.random.generator.Generator;
import java.io.ByteArrayOutputStream;
import java.io.File;
import java.util.HexFormat;
import java.util.Random;
import org.apache.avro.Schema;
import org.apache.avro.generic.GenericDatumWriter;
import org.apache.avro.io.EncoderFactory;

/** Prints values of each schema file for two tasks with the seed 7: file, task, next seed, and Avro in hexadecimal. */
public class Generate {
  public static void main(String[] files) throws Exception {
    for (String name : files) {
      File file = new File(name);
      Schema schema = new Schema.Parser().parse(file);
      for (int task : new int[] {0, 2}) {
        Random random = new Random(7);
        for (int i = 0; i < task; i++) {
          reseed(random);
        }
        Generator generator = new Generator.Builder().schema(schema).random(random).build();
        for (int i = 0; i < 12; i++) {
          var out = new ByteArrayOutputStream();
          new GenericDatumWriter<Object>(schema).write(generator.generate(), EncoderFactory.get().directBinaryEncoder(out, null));
          System.out.println(file.getName() + " " + task + " " + reseed(random) + " " + HexFormat.of().formatHex(out.toByteArray()));
        }
      }
    }
  }

  static long reseed(Random random) {
    long seed = random.nextLong();
    random.setSeed(seed);
    return seed;
  }
}
