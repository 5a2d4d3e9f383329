package barnabas.stub;

import barnabas.node.Node;
import java.time.Duration;
import java.util.AbstractMap;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import org.apache.kafka.common.MetricName;
import org.apache.kafka.common.metrics.KafkaMetric;
import org.apache.kafka.common.metrics.Measurable;
import org.apache.kafka.common.metrics.MetricConfig;
import org.apache.kafka.common.metrics.Metrics;
import org.apache.kafka.common.utils.Time;

/** A node's counters of logins and its throttle times, under the names of Apache Kafka's metrics. */
public final class NodeMetrics extends AbstractMap<MetricName, KafkaMetric> {
    /** Barnabas counts a failed re-authentication as a failed authentication. */
    private static final Map<String, String> LOGIN_COUNTERS = Map.of(
        "successful-authentication-total", "successful_authentication_total",
        "successful-reauthentication-total", "successful_reauthentication_total",
        "failed-authentication-total", "failed_authentication_total",
        "failed-reauthentication-total", "failed_authentication_total",
        "expired-connections-killed-count", "expired_connections_killed_total");

    private static final Map<String, String> QUOTAS =
        Map.of("Produce", "producer_byte_rate", "Fetch", "consumer_byte_rate", "Request", "request_percentage");

    /** Tests read a throttle time for each record, and that many scrapes would keep them below the quota. */
    private static final Duration SCRAPE_INTERVAL = Duration.ofMillis(100);

    private final Node node;
    private final Map<String, Sample> samples = new HashMap<>(); // guarded by this

    private record Sample(long nanoTime, double value) {
    }

    public NodeMetrics(Node node) {
        this.node = node;
    }

    public Metrics asStub() {
        return Stub.of(Metrics.class)
            .on("metrics", call -> this)
            .on("metricName", call -> new MetricName(call.getArgument(0), call.getArgument(1), "", Map.of()))
            .build();
    }

    @Override
    public Set<Entry<MetricName, KafkaMetric>> entrySet() {
        Map<MetricName, KafkaMetric> counters = new HashMap<>();
        LOGIN_COUNTERS.forEach((name, series) -> {
            MetricName key = new MetricName(name, "socket-server-metrics", "", Map.of());
            counters.put(key, metric(key, (config, now) -> Math.max(0, node.metric("kafka_server_socket_server_metrics_" + series))));
        });
        return counters.entrySet();
    }

    /** Barnabas has one throttle time for all clients. As in Apache Kafka, it is NaN until a request is throttled. */
    @Override
    public KafkaMetric get(Object key) {
        MetricName name = (MetricName) key;
        if (!name.name().equals("throttle-time") || !QUOTAS.containsKey(name.group())) throw new NeedsInternals("the metric " + name.name());
        String series = "barnabas_quota_throttle_seconds_total{quota=\"" + QUOTAS.get(name.group()) + "\"}";
        return metric(name, (config, now) -> {
            double seconds = recent(series);
            return seconds > 0 ? seconds * 1000 : Double.NaN;
        });
    }

    private synchronized double recent(String series) {
        Sample sample = samples.get(series);
        if (sample == null || System.nanoTime() - sample.nanoTime() > SCRAPE_INTERVAL.toNanos()) {
            double value = node.metric(series);
            sample = new Sample(System.nanoTime(), value);
            samples.put(series, sample);
        }
        return sample.value();
    }

    private static KafkaMetric metric(MetricName name, Measurable value) {
        return new KafkaMetric(new Object(), name, value, new MetricConfig(), Time.SYSTEM);
    }
}
