package barnabas.stub;

import barnabas.node.Node;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.apache.kafka.common.metrics.Quota;
import org.apache.kafka.common.quota.ClientQuotaEntity;
import org.apache.kafka.common.security.auth.KafkaPrincipal;
import org.apache.kafka.image.ClientQuotaImage;
import org.apache.kafka.server.quota.ClientQuotaManager;
import org.apache.kafka.server.quota.ClientRequestQuotaManager;
import org.apache.kafka.server.quota.ControllerMutationQuotaManager;
import org.apache.kafka.server.quota.QuotaFactory.QuotaManagers;
import org.apache.kafka.server.quota.ReplicationQuotaManager;

/** The client quotas that a node has applied. Tests wait for these before they check that a client is throttled. */
public final class QuotaStubs {
    private QuotaStubs() {
    }

    public static QuotaManagers managers(Node node) {
        ReplicationQuotaManager replication = Stub.of(ReplicationQuotaManager.class).build();
        return new QuotaManagers(
            manager(ClientQuotaManager.class, node, "consumer_byte_rate"),
            manager(ClientQuotaManager.class, node, "producer_byte_rate"),
            manager(ClientRequestQuotaManager.class, node, "request_percentage"),
            manager(ControllerMutationQuotaManager.class, node, "controller_mutation_rate"),
            replication, replication, replication, Optional.empty());
    }

    private static <T> T manager(Class<T> type, Node node, String key) {
        return Stub.of(type)
            .on("quota", call -> {
                Object user = call.getArgument(0);
                String name = user instanceof KafkaPrincipal principal ? principal.getName() : (String) user;
                return Quota.upperBound(bound(node, key, name, call.getArgument(1)));
            })
            .build();
    }

    private static double bound(Node node, String key, String user, String clientId) {
        Map<ClientQuotaEntity, ClientQuotaImage> quotas = node.image().clientQuotas().entities();
        for (ClientQuotaEntity entity : byPrecedence(user, clientId)) {
            Double bound = quotas.getOrDefault(entity, ClientQuotaImage.EMPTY).quotas().get(key);
            if (bound != null) return bound;
        }
        return Long.MAX_VALUE;
    }

    private static List<ClientQuotaEntity> byPrecedence(String user, String clientId) {
        List<ClientQuotaEntity> entities = new ArrayList<>();
        for (Map<String, String> userPart : choices(ClientQuotaEntity.USER, user)) {
            for (Map<String, String> clientPart : choices(ClientQuotaEntity.CLIENT_ID, clientId)) {
                Map<String, String> parts = new HashMap<>(userPart);
                parts.putAll(clientPart);
                entities.add(new ClientQuotaEntity(parts));
            }
        }
        return entities;
    }

    /** The name itself, the default entity, and no such part. */
    private static List<Map<String, String>> choices(String type, String name) {
        return List.of(Map.of(type, name), Collections.singletonMap(type, null), Map.of());
    }
}
