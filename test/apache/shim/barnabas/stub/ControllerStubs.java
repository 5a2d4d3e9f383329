package barnabas.stub;

import static java.util.concurrent.CompletableFuture.completedFuture;

import barnabas.node.Node;
import barnabas.node.Wait;
import java.util.Collection;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeoutException;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.controller.Controller;
import org.apache.kafka.controller.ResultOrError;

/** The controller's state. */
public final class ControllerStubs {
    private ControllerStubs() {
    }

    public static Controller controller(Node node) {
        return Stub.of(Controller.class)
            .on("isActive", call -> node.metric("kafka_controller_kafkacontroller_activecontrollercount") == 1)
            .on("waitForReadyBrokers", call -> awaitBrokers(node, call.getArgument(0)))
            .on("findAllTopicIds", call -> completedFuture(new HashMap<>(node.image().topics().topicNameToIdView())))
            .on("findTopicIds", call -> completedFuture(topicIds(node, call.getArgument(1))))
            .build();
    }

    private static CompletableFuture<Void> awaitBrokers(Node node, int count) {
        if (Wait.until(() -> unfencedBrokers(node) >= count)) return completedFuture(null);
        return CompletableFuture.failedFuture(new TimeoutException("fewer than " + count + " brokers are unfenced"));
    }

    private static long unfencedBrokers(Node node) {
        return node.image().cluster().brokers().values().stream().filter(broker -> !broker.fenced()).count();
    }

    private static Map<String, ResultOrError<Uuid>> topicIds(Node node, Collection<String> names) {
        Map<String, ResultOrError<Uuid>> ids = new HashMap<>();
        for (String name : names) {
            ids.put(name, new ResultOrError<>(node.metadata().getTopicId(name)));
        }
        return ids;
    }
}
