package barnabas.node;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;

/** Replaces the tests' plug-ins, which Barnabas cannot load, where settings do the same. */
final class JavaPlugins {
    static final String PRINCIPAL_BUILDER = "principal.builder.class";

    private static final String AUTHORIZER = "authorizer.class.name";
    private static final String REMOTE_STORAGE = "remote.log.storage.manager.class.name";
    private static final String REMOTE_METADATA = "remote.log.metadata.manager.class.name";

    private static final String SERVER_RULES = "RULE:^O=A server,CN=.*$/server/,RULE:^O=A .*,CN=super-user$/server/,";
    private static final Map<String, String> MAPPING_RULES = Map.of(
        "kafka.api.SslEndToEndAuthorizationTest$TestPrincipalBuilder", SERVER_RULES + "DEFAULT",
        "kafka.api.SslAdminIntegrationTest$TestPrincipalBuilder", SERVER_RULES + "RULE:^O=A .*,CN=client$/client/,RULE:^.*$/ANONYMOUS/");

    private JavaPlugins() {
    }

    static void replaceWithSettings(Settings settings) {
        replacePrincipalBuilder(settings);
        // It only lets a test observe and delay the standard one.
        if (settings.get(AUTHORIZER).endsWith("$TestableStandardAuthorizer")) {
            settings.set(AUTHORIZER, "org.apache.kafka.metadata.authorizer.StandardAuthorizer");
        }
        if (settings.get(REMOTE_STORAGE).matches(".*\\.(NoOpRemoteStorageManager|LocalTieredStorage)")) useDirectoryAsRemoteStorage(settings);
    }

    private static void replacePrincipalBuilder(Settings settings) {
        String builder = settings.get(PRINCIPAL_BUILDER);
        if (builder.endsWith("$TestPrincipalBuilderReturningAuthorized")) {
            // The test's authorizer allows everything to the one principal that this builder returns.
            settings.remove(PRINCIPAL_BUILDER);
            settings.remove(AUTHORIZER);
        }
        if (MAPPING_RULES.containsKey(builder)) {
            settings.remove(PRINCIPAL_BUILDER);
            settings.set("ssl.principal.mapping.rules", MAPPING_RULES.get(builder));
        }
    }

    private static void useDirectoryAsRemoteStorage(Settings settings) {
        // The test's manager is available whichever broker the test stops, so the topic in its place needs a second replica.
        int replicas = settings.get(REMOTE_METADATA).endsWith(".NoOpRemoteLogMetadataManager") ? 2 : 1;
        settings.remove(REMOTE_STORAGE);
        settings.remove(REMOTE_METADATA);
        settings.remove("remote.log.storage.manager.impl.prefix");
        settings.remove("remote.log.metadata.manager.impl.prefix");
        settings.set("rlmm.config.remote.log.metadata.topic.num.partitions", 1);
        settings.set("rlmm.config.remote.log.metadata.topic.replication.factor", replicas);
        settings.set("rlmm.config.remote.log.metadata.topic.min.isr", 1);
        settings.set("rsm.config.storage.backend.class", "io.aiven.kafka.tieredstorage.storage.filesystem.FileSystemStorage");
        try {
            Path root = Files.createDirectories(Path.of(System.getProperty("java.io.tmpdir"), "remote"));
            settings.set("rsm.config.storage.root", root);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
