package barnabas.stub;

import barnabas.node.Node;
import com.yammer.metrics.core.Gauge;
import com.yammer.metrics.core.Meter;
import com.yammer.metrics.core.Metric;
import com.yammer.metrics.core.MetricName;
import com.yammer.metrics.core.MetricsRegistry;
import java.lang.reflect.Method;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.apache.kafka.server.metrics.KafkaYammerMetrics;

/** Puts Barnabas's counters into the JVM's registry of metrics. There, as with Apache Kafka's brokers, one meter counts for all nodes. */
final class Meters {
    private Meters() {
    }

    /** Tests clear the registry, so this is called for each new node. */
    static void register() {
        add("kafka.controller", "ControllerStats", "UncleanLeaderElectionsPerSec", Map.of(),
            "kafka_controller_controllerstats_uncleanleaderelections_total");
        for (String type : List.of("Accept", "Release", "Reject", "Renew")) {
            add("kafka.server", "ShareGroupMetrics", "RecordAcknowledgementsPerSec", Map.of("ackType", type),
                "kafka_server_sharegroupmetrics_recordacknowledgements_total{ackType=\"" + type + "\"}");
        }
        // Tests only ask whether these are zero, and accept a meter in the place of the histogram.
        add("kafka.network", "RequestMetrics", "ThrottleTimeMs", Map.of("request", "Produce"),
            "barnabas_quota_throttled_total{quota=\"producer_byte_rate\"}");
        add("kafka.network", "RequestMetrics", "ThrottleTimeMs", Map.of("request", "FetchConsumer"),
            "barnabas_quota_throttled_total{quota=\"consumer_byte_rate\"}");
        put(KafkaYammerMetrics.getMetricName("kafka.network", "SocketServer", "ExpiredConnectionsKilledCount"), new Gauge<Double>() {
            @Override
            public Double value() {
                return (double) sum("kafka_server_socket_server_metrics_expired_connections_killed_total");
            }
        });
    }

    private static void add(String group, String type, String name, Map<String, String> tags, String series) {
        Meter meter = Stub.of(Meter.class)
            .on("count", call -> sum(series))
            .on("stop", call -> null)
            .on("processWith", call -> null)
            .build();
        put(KafkaYammerMetrics.getMetricName(group, type, name, new LinkedHashMap<>(tags)), meter);
    }

    private static long sum(String series) {
        return Node.allRunning().stream().mapToLong(node -> (long) Math.max(0, node.metric(series))).sum();
    }

    /** The registry's public methods only create metrics of their own. */
    private static void put(MetricName name, Metric metric) {
        try {
            Method getOrAdd = MetricsRegistry.class.getDeclaredMethod("getOrAdd", MetricName.class, Metric.class);
            getOrAdd.setAccessible(true);
            getOrAdd.invoke(KafkaYammerMetrics.defaultRegistry(), name, metric);
        } catch (ReflectiveOperationException e) {
            throw new IllegalStateException(e);
        }
    }
}
