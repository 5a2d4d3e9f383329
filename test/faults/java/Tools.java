import java.io.BufferedReader;
import java.io.ByteArrayOutputStream;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.lang.reflect.InvocationTargetException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import org.apache.kafka.common.utils.internals.Exit;

/**
 * Runs each line of standard input, which is a tool's class and its arguments. The response is the
 * exit code, standard output and standard error, each followed by a zero byte. What a tool prints
 * after it has asked to exit is dropped.
 */
public class Tools {
    static ByteArrayOutputStream out, err;
    static String response;

    static void end(int code) {
        if (response == null)
            response = code + "\0" + out.toString(StandardCharsets.UTF_8) + "\0" + err.toString(StandardCharsets.UTF_8) + "\0";
    }

    public static void main(String[] args) throws Exception {
        var responses = System.out;
        Exit.setExitProcedure((code, message) -> {
            end(code);
            throw new Error();
        });
        var hooks = new ArrayList<Runnable>();
        Exit.setShutdownHookAdder((name, hook) -> hooks.add(hook));
        out = new ByteArrayOutputStream();
        err = new ByteArrayOutputStream();
        System.setOut(new PrintStream(out, true, StandardCharsets.UTF_8));
        System.setErr(new PrintStream(err, true, StandardCharsets.UTF_8));
        var lines = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (String line; (line = lines.readLine()) != null; ) {
            out.reset();
            err.reset();
            response = null;
            hooks.clear();
            String[] words = line.split(" ");
            try {
                Class.forName(words[0]).getMethod("main", String[].class).invoke(null, (Object) Arrays.copyOfRange(words, 1, words.length));
                hooks.forEach(Runnable::run);
                end(0);
            } catch (InvocationTargetException e) {
                e.getCause().printStackTrace();
                end(1);
            }
            responses.write(response.getBytes(StandardCharsets.UTF_8));
            responses.flush();
        }
        Runtime.getRuntime().halt(0);
    }
}
