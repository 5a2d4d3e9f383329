package barnabas.node;

import java.time.Duration;
import java.util.List;
import java.util.Properties;
import kafka.server.KafkaConfig;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.image.ConfigurationsImage;
import scala.Option;

/** A broker's configuration with the dynamic settings that it has applied. Tests wait for these before they check their effect. */
public final class AppliedConfig {
    /** Tests also ask for the configuration in tight loops, only to read the broker's id. */
    private static final Duration REFRESH_INTERVAL = Duration.ofMillis(200);

    private final Node node;
    private KafkaConfig current; // guarded by this, like the fields below
    private List<Properties> applied = List.of(new Properties(), new Properties());
    private long refreshedAt = System.nanoTime();

    public AppliedConfig(Node node) {
        this.node = node;
        current = node.config();
    }

    public synchronized KafkaConfig get() {
        if (System.nanoTime() - refreshedAt > REFRESH_INTERVAL.toNanos()) refresh();
        return current;
    }

    private void refresh() {
        ConfigurationsImage configs = node.image().configs();
        refreshedAt = System.nanoTime();
        Properties defaults = configs.configProperties(new ConfigResource(ConfigResource.Type.BROKER, ""));
        Properties own = configs.configProperties(new ConfigResource(ConfigResource.Type.BROKER, Integer.toString(node.id())));
        if (applied.equals(List.of(defaults, own))) return;
        applied = List.of(defaults, own);
        current = new KafkaConfig(node.config().originals(), false);
        current.dynamicConfig().initialize(Option.empty());
        current.dynamicConfig().updateDefaultConfig(defaults, false);
        current.dynamicConfig().updateBrokerConfig(node.id(), own, false);
    }
}
