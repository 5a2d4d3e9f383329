package barnabas.node;

import java.net.InetAddress;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.apache.kafka.common.security.auth.KafkaPrincipal;
import org.apache.kafka.common.security.auth.KafkaPrincipalBuilder;
import org.apache.kafka.common.security.auth.PlaintextAuthenticationContext;

/**
 * Gives clients the users that a test assigns to plaintext listeners with principal.builder.class, which Barnabas cannot load. The node
 * gets SASL listeners instead, and a LoginProxy takes each advertised port.
 */
public final class Principals {
    /** The builder of ControllerMutationQuotaTest changes to these users while the node runs. */
    private static final Set<String> LATER_USERS = Set.of("ThrottledPrincipal", "UnboundedPrincipal");

    private final Settings settings;
    private final List<LoginProxy> proxies = new ArrayList<>();
    private String controllerUser; // null if the controller listener stays plaintext

    Principals(Settings settings) {
        this.settings = settings;
        List<Listener> listeners = settings.listeners("listeners");
        boolean secured = listeners.stream().anyMatch(listener -> !settings.protocol(listener.name()).equals("PLAINTEXT"));
        if (secured || listeners.stream().allMatch(listener -> builder(listener.name()).isEmpty())) return;
        settings.set("sasl.enabled.mechanisms", "PLAIN");
        if (controllersHaveBuilder()) secureControllerListener();
        if (settings.isBroker()) secureBrokerListeners(listeners);
        settings.remove(JavaPlugins.PRINCIPAL_BUILDER);
        listeners.forEach(listener -> settings.remove(prefix(listener.name()) + JavaPlugins.PRINCIPAL_BUILDER));
    }

    /** The properties with which an admin client connects to the controller listener. */
    public Map<String, Object> controllerLogin() {
        Map<String, Object> login = new HashMap<>();
        if (controllerUser == null) return login;
        login.put("security.protocol", "SASL_PLAINTEXT");
        login.put("sasl.mechanism", "PLAIN");
        login.put("sasl.jaas.config", jaas(controllerUser));
        return login;
    }

    void close() {
        proxies.forEach(LoginProxy::close);
    }

    /** The Scala harness configures its controller apart from the brokers, and starts it first. */
    private boolean controllersHaveBuilder() {
        for (Node node : Node.allRunning()) {
            if (node.settings().isController()) return node.settings().principals().controllerUser != null;
        }
        return !builder(settings.controllerListener()).isEmpty();
    }

    /** Only nodes connect to it, and they log in by themselves. */
    private void secureControllerListener() {
        controllerUser = user(settings.controllerListener()).get();
        requireLogin(settings.controllerListener(), controllerUser);
        settings.set("sasl.mechanism.controller.protocol", "PLAIN");
    }

    private void secureBrokerListeners(List<Listener> listeners) {
        List<Listener> bound = new ArrayList<>();
        for (Listener listener : listeners) {
            bound.add(settings.isForControllers(listener) ? listener : moveBehindProxy(listener));
        }
        settings.set("listeners", bound);
        // Brokers log in by themselves, so they need a listener without a proxy.
        requireLogin(Settings.BETWEEN_BROKERS, user(settings.get("inter.broker.listener.name")).get());
        settings.addListenerForBrokers("SASL_PLAINTEXT");
        settings.set("sasl.mechanism.inter.broker.protocol", "PLAIN");
    }

    private Listener moveBehindProxy(Listener listener) {
        Listener hidden = Listener.local(listener.name(), Ports.unused());
        Supplier<String> user = user(listener.name());
        requireLogin(listener.name(), user.get());
        proxies.add(new LoginProxy(listener.port(), hidden.port(), user));
        return hidden;
    }

    private void requireLogin(String listener, String user) {
        settings.setProtocol(listener, "SASL_PLAINTEXT");
        settings.set(prefix(listener) + "plain.sasl.jaas.config", jaas(user));
    }

    /** Returns the class name, or "". */
    private String builder(String listener) {
        String own = settings.get(prefix(listener) + JavaPlugins.PRINCIPAL_BUILDER);
        return own.isEmpty() ? settings.get(JavaPlugins.PRINCIPAL_BUILDER) : own;
    }

    private Supplier<String> user(String listener) {
        if (builder(listener).isEmpty()) return KafkaPrincipal.ANONYMOUS::getName;
        KafkaPrincipalBuilder builder = instantiate(builder(listener));
        return () -> {
            KafkaPrincipal principal = builder.build(new PlaintextAuthenticationContext(InetAddress.getLoopbackAddress(), listener));
            if (!principal.getPrincipalType().equals(KafkaPrincipal.USER_TYPE)) throw new IllegalStateException("no login gives " + principal);
            return principal.getName();
        };
    }

    private static KafkaPrincipalBuilder instantiate(String builder) {
        try {
            return (KafkaPrincipalBuilder) Class.forName(builder).getConstructor().newInstance();
        } catch (ReflectiveOperationException e) {
            throw new IllegalStateException(e);
        }
    }

    private static String prefix(String listener) {
        return "listener.name." + listener.toLowerCase(Locale.ROOT) + ".";
    }

    private static String jaas(String user) {
        Set<String> known = new TreeSet<>(LATER_USERS);
        known.add(user);
        String password = "\"" + LoginProxy.PASSWORD + "\"";
        String accounts = known.stream().map(name -> " user_" + name + "=" + password).collect(Collectors.joining());
        return "org.apache.kafka.common.security.plain.PlainLoginModule required username=\"" + user + "\" password=" + password + accounts + ";";
    }
}
