package barnabas.node;

import java.time.Duration;
import java.util.function.BooleanSupplier;

/** Polls for a condition. */
public final class Wait {
    private static final Duration LIMIT = Duration.ofSeconds(90);

    private Wait() {
    }

    /** Returns false if the condition is still false at the limit. */
    public static boolean until(BooleanSupplier condition) {
        long deadline = System.nanoTime() + LIMIT.toNanos();
        while (!condition.getAsBoolean()) {
            if (System.nanoTime() - deadline > 0) return false;
            pause();
        }
        return true;
    }

    static void pause() {
        try {
            Thread.sleep(25);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IllegalStateException("interrupted while waiting for a node", e);
        }
    }
}
