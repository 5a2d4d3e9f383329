package barnabas.runner;

import barnabas.node.Node;
import barnabas.node.ServerProcess;
import java.io.PrintStream;
import java.util.Optional;
import java.util.StringJoiner;
import org.junit.platform.engine.TestExecutionResult;
import org.junit.platform.engine.support.descriptor.MethodSource;
import org.junit.platform.launcher.TestExecutionListener;
import org.junit.platform.launcher.TestIdentifier;

/**
 * Writes a line for each variant of a method, with tabs between the status, the method, the milliseconds and a message. The status is
 * passed, failed, skipped, or nodeless for a test that passed without a Barnabas process. An empty method stands for the whole class.
 */
final class Reporter implements TestExecutionListener {
    private static final int MESSAGE_LENGTH = 800;

    private final PrintStream results;
    private final NodeFiles files;
    private long startedAt = System.nanoTime();
    private int startsBefore;
    private boolean nodeWasRunning;

    Reporter(PrintStream results, NodeFiles files) {
        this.results = results;
        this.files = files;
    }

    @Override
    public void executionStarted(TestIdentifier test) {
        startedAt = System.nanoTime();
        startsBefore = ServerProcess.starts();
        nodeWasRunning = !Node.allRunning().isEmpty();
    }

    @Override
    public void executionSkipped(TestIdentifier test, String reason) {
        report("skipped", test, reason);
    }

    @Override
    public void executionFinished(TestIdentifier test, TestExecutionResult result) {
        Optional<Throwable> failure = files.findCrash().or(result::getThrowable);
        if (failure.isPresent()) {
            boolean aborted = result.getStatus() == TestExecutionResult.Status.ABORTED;
            files.keep(name(test), failure.get());
            report(aborted ? "skipped" : "failed", test, causes(failure.get()));
        } else if (test.isTest()) {
            boolean usedNode = nodeWasRunning || ServerProcess.starts() > startsBefore;
            report(usedNode ? "passed" : "nodeless", test, "");
        }
        if (Node.allRunning().isEmpty()) files.clear();
    }

    private void report(String status, TestIdentifier test, String detail) {
        String method = test.getSource().orElse(null) instanceof MethodSource source ? source.getMethodName() : "";
        long millis = (System.nanoTime() - startedAt) / 1_000_000;
        String message = (detail + " [" + test.getDisplayName() + "]").replaceAll("\\s+", " ");
        results.println(status + "\t" + method + "\t" + millis + "\t" + message.substring(0, Math.min(MESSAGE_LENGTH, message.length())));
    }

    private static String name(TestIdentifier test) {
        if (!(test.getSource().orElse(null) instanceof MethodSource source)) return test.getLegacyReportingName();
        return source.getClassName() + "." + source.getMethodName();
    }

    private static String causes(Throwable failure) {
        StringJoiner text = new StringJoiner(" <- ");
        for (Throwable cause = failure; cause != null && text.length() < MESSAGE_LENGTH; cause = cause.getCause()) {
            text.add(cause.getClass().getSimpleName() + ": " + cause.getMessage());
        }
        return text.toString();
    }
}
