package barnabas.stub;

import static java.util.concurrent.CompletableFuture.completedFuture;

import barnabas.node.Node;
import java.lang.reflect.Field;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.ScramMechanism;
import org.apache.kafka.common.acl.AclBinding;
import org.apache.kafka.common.acl.AclBindingFilter;
import org.apache.kafka.common.internals.Plugin;
import org.apache.kafka.common.security.authenticator.CredentialCache;
import org.apache.kafka.common.security.token.delegation.TokenInformation;
import org.apache.kafka.common.security.token.delegation.internals.DelegationTokenCache;
import org.apache.kafka.metadata.DelegationTokenData;
import org.apache.kafka.metadata.ScramCredentialData;
import org.apache.kafka.metadata.authorizer.StandardAcl;
import org.apache.kafka.security.CredentialProvider;
import org.apache.kafka.server.authorizer.AclCreateResult;
import org.apache.kafka.server.authorizer.AclDeleteResult;
import org.apache.kafka.server.authorizer.Authorizer;
import scala.Option;

/** The ACLs, SCRAM credentials and delegation tokens that a node has applied. */
public final class SecurityStubs {
    private SecurityStubs() {
    }

    public static Option<Plugin<Authorizer>> authorizer(Node node) {
        if (node.settings().get("authorizer.class.name").isEmpty()) return Option.empty();
        Authorizer authorizer = Stub.of(Authorizer.class)
            .on("acls", call -> acls(node, call.getArgument(0)))
            .on("createAcls", call -> createAcls(node, call.getArgument(1)))
            .on("deleteAcls", call -> deleteAcls(node, call.getArgument(1)))
            .build();
        return Option.apply(Plugin.wrapInstance(authorizer, null, "authorizer.class.name"));
    }

    private static List<AclBinding> acls(Node node, AclBindingFilter filter) {
        return node.image().acls().acls().values().stream().map(StandardAcl::toBinding).filter(filter::matches).toList();
    }

    private static List<?> createAcls(Node node, List<AclBinding> acls) throws ExecutionException, InterruptedException {
        try (Admin admin = controllerAdmin(node)) {
            admin.createAcls(acls).all().get();
        }
        return Collections.nCopies(acls.size(), completedFuture(AclCreateResult.SUCCESS));
    }

    private static List<?> deleteAcls(Node node, List<AclBindingFilter> filters) throws ExecutionException, InterruptedException {
        try (Admin admin = controllerAdmin(node)) {
            admin.deleteAcls(filters).all().get();
        }
        return Collections.nCopies(filters.size(), completedFuture(new AclDeleteResult(List.of())));
    }

    private static Admin controllerAdmin(Node node) {
        Map<String, Object> properties = node.settings().principals().controllerLogin();
        properties.put("bootstrap.controllers", node.settings().get("controller.quorum.voters").replaceAll("\\d+@", ""));
        return Admin.create(properties);
    }

    public static DelegationTokenCache tokenCache(Node node) {
        return Stub.of(DelegationTokenCache.class)
            .on("tokens", call -> tokens(node))
            .on("token", call -> tokens(node).stream().filter(token -> token.tokenId().equals(call.getArgument(0))).findAny().orElse(null))
            .build();
    }

    private static List<TokenInformation> tokens(Node node) {
        return node.image().delegationTokens().tokens().values().stream().map(DelegationTokenData::tokenInformation).toList();
    }

    /** The tests read the provider's final fields, so these are replaced in a real one. */
    public static CredentialProvider credentialProvider(Node node) {
        CredentialProvider provider = new CredentialProvider(List.of(), tokenCache(node));
        CredentialCache credentials = Stub.of(CredentialCache.class)
            .on("cache", call -> scramCredentials(node, ScramMechanism.fromMechanismName(call.getArgument(0))))
            .build();
        try {
            Field field = CredentialProvider.class.getDeclaredField("credentialCache");
            field.setAccessible(true);
            field.set(provider, credentials);
        } catch (ReflectiveOperationException e) {
            throw new IllegalStateException(e);
        }
        return provider;
    }

    private static CredentialCache.Cache<?> scramCredentials(Node node, ScramMechanism mechanism) {
        return Stub.of(CredentialCache.Cache.class)
            .on("get", call -> {
                ScramCredentialData data = node.image().scram().mechanisms().getOrDefault(mechanism, Map.of()).get(call.<String>getArgument(0));
                return data == null ? null : data.toCredential();
            })
            .build();
    }
}
