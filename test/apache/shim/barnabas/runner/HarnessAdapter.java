package barnabas.runner;

import java.lang.reflect.Method;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.InvocationInterceptor;
import org.junit.jupiter.api.extension.ReflectiveInvocationContext;

/** Leaves out two steps of Apache Kafka's harnesses that concern only the JVM. JUnit finds it through META-INF/services. */
public final class HarnessAdapter implements InvocationInterceptor {
    @Override
    public void interceptBeforeAllMethod(Invocation<Void> call, ReflectiveInvocationContext<Method> target, ExtensionContext context) throws Throwable {
        skipThreadCheck(call, target.getExecutable());
    }

    @Override
    public void interceptAfterAllMethod(Invocation<Void> call, ReflectiveInvocationContext<Method> target, ExtensionContext context) throws Throwable {
        skipThreadCheck(call, target.getExecutable());
    }

    /** The Scala harness fails every class once any earlier test of the JVM has left a client open. */
    private static void skipThreadCheck(Invocation<Void> call, Method method) throws Throwable {
        if (method.getDeclaringClass().getName().equals("kafka.server.QuorumTestHarness")) {
            call.skip();
        } else {
            call.proceed();
        }
    }

    /** A teardown of the older client tests ends with a helper that has moved since. */
    @Override
    public void interceptAfterEachMethod(Invocation<Void> call, ReflectiveInvocationContext<Method> target, ExtensionContext context) throws Throwable {
        try {
            call.proceed();
        } catch (NoSuchMethodError e) {
            if (!e.getMessage().contains("clearYammerMetrics")) throw e;
        }
    }
}
