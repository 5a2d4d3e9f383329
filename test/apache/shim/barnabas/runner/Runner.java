package barnabas.runner;

import static org.junit.platform.engine.discovery.DiscoverySelectors.selectClass;

import barnabas.node.Node;
import barnabas.node.ServerProcess;
import java.io.BufferedReader;
import java.io.FileOutputStream;
import java.io.PrintStream;
import java.lang.reflect.Field;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.Security;
import java.util.List;
import org.apache.kafka.server.common.MetadataVersion;
import org.junit.platform.engine.FilterResult;
import org.junit.platform.engine.TestDescriptor;
import org.junit.platform.engine.support.descriptor.MethodSource;
import org.junit.platform.launcher.Launcher;
import org.junit.platform.launcher.LauncherDiscoveryRequest;
import org.junit.platform.launcher.PostDiscoveryFilter;
import org.junit.platform.launcher.core.LauncherDiscoveryRequestBuilder;
import org.junit.platform.launcher.core.LauncherFactory;

/**
 * Runs one job at a time. It reads lines "CLASS METHOD..." from descriptor 3. For each it writes the lines of Reporter to descriptor 4,
 * and then an empty line. The standard streams belong to the tests.
 */
public final class Runner {
    private Runner() {
    }

    /** The arguments are the directory of RSA keys, and the directory that receives the files of failed tests. */
    public static void main(String[] args) throws Exception {
        Security.insertProviderAt(new PreparedKeys(Path.of(args[0])), 1);
        useReleasedMetadataVersion();
        Files.createDirectories(ServerProcess.FILES);
        NodeFiles files = new NodeFiles(Path.of(args[1]));
        Launcher launcher = LauncherFactory.create();
        BufferedReader jobs = Files.newBufferedReader(Path.of("/dev/fd/3"));
        PrintStream results = new PrintStream(new FileOutputStream("/dev/fd/4"), true, StandardCharsets.UTF_8);
        for (String job = jobs.readLine(); job != null; job = jobs.readLine()) {
            System.out.println("=== " + job);
            List<String> words = List.of(job.split(" "));
            launcher.execute(request(words.get(0), words.subList(1, words.size())), new Reporter(results, files));
            Thread.interrupted();
            Node.discardAll();
            files.clear();
            results.println();
        }
        Runtime.getRuntime().halt(0); // Tests leave threads behind.
    }

    /** The tests format with the metadata.version that is still in development, which no released server accepts. */
    private static void useReleasedMetadataVersion() throws ReflectiveOperationException {
        Field level = MetadataVersion.class.getDeclaredField("featureLevel");
        level.setAccessible(true);
        level.set(MetadataVersion.latestTesting(), MetadataVersion.latestProduction().featureLevel());
    }

    private static LauncherDiscoveryRequest request(String className, List<String> methods) {
        PostDiscoveryFilter filter = test -> FilterResult.includedIf(isWanted(test, className, methods));
        return LauncherDiscoveryRequestBuilder.request().selectors(selectClass(className)).filters(filter).build();
    }

    private static boolean isWanted(TestDescriptor test, String className, List<String> methods) {
        if (!(test.getSource().orElse(null) instanceof MethodSource method)) return true;
        return method.getClassName().equals(className) && methods.contains(method.getMethodName());
    }
}
