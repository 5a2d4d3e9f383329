import java.net.URL;
import java.net.URLClassLoader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import javax.tools.ToolProvider;

/**
 * Compiles the Java files of a directory and runs Recorder in the same JVM, since the launcher of
 * Java 17 takes only one source file.
 *
 * <p>Arguments: SOURCE_DIR OUTPUT_DIR [REGEX of GROUP/CASE] [rocksdb]
 */
public class Main {
    public static void main(String[] args) throws Exception {
        Path memory = Path.of("/dev/shm"); // the driver syncs a checkpoint after every record
        Path scratch = Files.isWritable(memory) ? Files.createTempDirectory(memory, "streams") : Files.createTempDirectory("streams");
        try {
            List<String> line = new ArrayList<>(List.of("-proc:none", "-nowarn", "-d", scratch.toString(), "-cp", System.getProperty("java.class.path")));
            try (Stream<Path> files = Files.list(Path.of(args[0]))) {
                files.map(Path::toString).filter(f -> f.endsWith(".java")).forEach(line::add);
            }
            if (ToolProvider.getSystemJavaCompiler().run(null, null, null, line.toArray(String[]::new)) != 0) {
                throw new IllegalStateException("the cases do not compile");
            }
            try (URLClassLoader loader = new URLClassLoader(new URL[] {scratch.toUri().toURL()})) {
                loader.loadClass("Recorder").getMethod("record", Path.class, String[].class).invoke(null, scratch, args);
            }
        } finally {
            try (Stream<Path> files = Files.walk(scratch)) {
                files.sorted((a, b) -> b.compareTo(a)).forEach(p -> p.toFile().delete());
            }
        }
    }
}
