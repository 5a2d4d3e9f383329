import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.nio.file.Files;
import java.nio.file.Path;

/** Runs each line of commands.txt with Apache Kafka's tool. Arguments: the file and the server. */
public class Record {
    static int exit;
    static String stdout;
    static ByteArrayOutputStream out;

    public static void main(String[] args) throws Exception {
        PrintStream result = System.out;
        Class<?> hooks = Class.forName("org.apache.kafka.common.utils.internals.Exit");
        Class<?> procedure = Class.forName(hooks.getName() + "$Procedure");
        // The tool catches what the hook throws, so only the first exit counts.
        hooks.getMethod("setExitProcedure", procedure).invoke(null, java.lang.reflect.Proxy.newProxyInstance(
            procedure.getClassLoader(), new Class<?>[] {procedure}, (proxy, method, a) -> {
                if (stdout == null) {
                    exit = (Integer) a[0];
                    stdout = out.toString();
                }
                throw new IllegalStateException();
            }));
        for (String line : Files.readAllLines(Path.of(args[0]))) {
            ByteArrayOutputStream err = new ByteArrayOutputStream();
            out = new ByteArrayOutputStream();
            stdout = null;
            exit = 0;
            System.setOut(new PrintStream(out));
            System.setErr(new PrintStream(err));
            try {
                org.apache.kafka.tools.AclCommand.main(("--bootstrap-server " + args[1] + " " + line).split(" "));
            } catch (IllegalStateException exited) {
            }
            String text = stdout == null ? out.toString() : stdout;
            result.print("$ " + line + "\n" + text.replaceAll("(?s)(Error while executing[^\n]*\n).*", "$1"));
            if (exit != 0 && text.isEmpty()) {
                result.println("stderr: " + err.toString().lines().findFirst().orElse(""));
            }
            result.println("exit " + exit);
        }
    }
}
