package kafka.server;

import org.apache.kafka.metadata.MetadataCache;

/**
 * Only the compiler sees this interface, so that BrokerServer need not implement all of Apache Kafka's. A test that calls a missing
 * method gets an AbstractMethodError.
 */
public interface KafkaBroker {
    /** Declared here so that the compiler writes the bridge method with this return type. */
    MetadataCache metadataCache();
}
