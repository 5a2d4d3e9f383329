package barnabas.stub;

/** A test asked for something that only a broker in its own JVM has. It is an Error so that the tests' retry loops do not catch it. */
final class NeedsInternals extends Error {
    private static final long serialVersionUID = 1;

    NeedsInternals(String what) {
        super(what);
    }
}
