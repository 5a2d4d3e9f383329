package barnabas.stub;

import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Modifier;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.function.Supplier;
import org.mockito.MockMakers;
import org.mockito.Mockito;
import org.mockito.invocation.InvocationOnMock;
import org.mockito.stubbing.Answer;
import scala.Option;

/**
 * Builds an object of one of Apache Kafka's internal types that has a few of its methods. Each must take its result from the real node:
 * its metrics, its files or its responses. The other methods throw NeedsInternals.
 */
final class Stub<T> {
    private final Class<T> type;
    private final Map<String, Answer<?>> methods = new HashMap<>();

    private Stub(Class<T> type) {
        this.type = type;
    }

    static <T> Stub<T> of(Class<T> type) {
        return new Stub<>(type);
    }

    /** Returns an object that asks for a new target at each call, because tests keep the object and wait for it to change. */
    static <T> T forwarding(Class<T> type, Supplier<T> target) {
        return mock(type, call -> {
            try {
                return call.getMethod().invoke(target.get(), call.getRawArguments());
            } catch (InvocationTargetException e) {
                throw e.getCause();
            }
        });
    }

    /** Adds all methods of that name. The result is wrapped if the method returns an Optional or an Option, and null is then empty. */
    Stub<T> on(String method, Answer<?> answer) {
        methods.put(method, answer);
        return this;
    }

    T build() {
        return mock(type, this::answer);
    }

    private Object answer(InvocationOnMock call) throws Throwable {
        String name = call.getMethod().getName();
        if (name.equals("toString")) return type.getSimpleName();
        if (name.contains("$default$")) return call.callRealMethod(); // Scala's default arguments
        if (!methods.containsKey(name)) throw new NeedsInternals(type.getSimpleName() + "." + name);
        Object result = methods.get(name).answer(call);
        Class<?> returned = call.getMethod().getReturnType();
        if (returned == Optional.class) return Optional.ofNullable(result);
        if (returned == Option.class) return Option.apply(result);
        return result;
    }

    /** A subclass leaves the real instances of the type alone, which the inline mock maker slows down. */
    private static <T> T mock(Class<T> type, Answer<?> answer) {
        String maker = Modifier.isFinal(type.getModifiers()) ? MockMakers.INLINE : MockMakers.SUBCLASS;
        return Mockito.mock(type, Mockito.withSettings().mockMaker(maker).stubOnly().defaultAnswer(answer));
    }
}
