package barnabas.runner;

import barnabas.node.ServerProcess;
import java.io.File;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/** The properties files and logs of the current test's nodes. */
record NodeFiles(Path failures) {
    /** A test can pass although a node has crashed, for example while it stopped. */
    Optional<Throwable> findCrash() {
        return list().stream()
            .flatMap(NodeFiles::lines)
            .filter(line -> line.startsWith("panic: ") || line.startsWith("fatal error: ") || line.contains("BUG: "))
            .findFirst()
            .map(line -> new AssertionError("a node crashed: " + line));
    }

    /** Copies the files to a directory with the test's name, and adds the stack trace. */
    void keep(String test, Throwable failure) {
        try {
            Path directory = Files.createDirectories(failures.resolve(test));
            for (Path file : list()) {
                Files.copy(file, directory.resolve(file.getFileName()), StandardCopyOption.REPLACE_EXISTING);
            }
            try (PrintWriter trace = new PrintWriter(directory.resolve("stack.txt").toFile(), StandardCharsets.UTF_8)) {
                failure.printStackTrace(trace);
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    void clear() {
        try {
            for (Path file : list()) {
                Files.delete(file);
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static List<Path> list() {
        return Stream.of(ServerProcess.FILES.toFile().listFiles()).map(File::toPath).toList();
    }

    private static Stream<String> lines(Path file) {
        try {
            return new String(Files.readAllBytes(file), StandardCharsets.ISO_8859_1).lines();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
