import java.io.BufferedReader;
import java.io.ByteArrayOutputStream;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import org.apache.kafka.common.utils.internals.Exit;

/**
 * Runs the main method of a class once for each line of standard input, which is its
 * arguments, and answers with a line "exit LENGTH-OF-OUTPUT CODE" and the output, standard
 * error with it.
 */
public class Tool {
    static class Exited extends RuntimeException {
        final int code;

        Exited(int code) {
            this.code = code;
        }
    }

    public static void main(String[] args) throws Exception {
        var main = Class.forName(args[0]).getMethod("main", String[].class);
        var answers = System.out;
        Exit.setExitProcedure((code, message) -> {
            throw new Exited(code);
        });
        var lines = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (String line; (line = lines.readLine()) != null; ) {
            var output = new ByteArrayOutputStream();
            var printed = new PrintStream(output, true, StandardCharsets.UTF_8);
            System.setOut(printed);
            System.setErr(printed);
            int code = 0;
            try {
                main.invoke(null, (Object) line.split(" "));
            } catch (java.lang.reflect.InvocationTargetException e) {
                if (!(e.getCause() instanceof Exited exited))
                    throw e;
                code = exited.code;
            }
            answers.println("exit " + output.size() + " " + code);
            answers.write(output.toByteArray());
            answers.flush();
        }
    }
}
