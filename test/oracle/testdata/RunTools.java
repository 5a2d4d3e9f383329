import org.apache.kafka.common.utils.internals.Exit;

/** Runs each argument, a tool's class and its words, and prints its exit code after its output. */
public class RunTools {
    static Integer code;

    public static void main(String[] lines) throws Exception {
        Exit.setExitProcedure((status, message) -> {
            if (code == null) code = status;
            throw new Error();
        });
        for (String line : lines) {
            String[] words = line.split(" ", 2);
            code = null;
            try {
                Class.forName(words[0]).getMethod("main", String[].class).invoke(null, (Object) words[1].split(" "));
                code = 0;
            } catch (java.lang.reflect.InvocationTargetException e) {
                if (code == null) throw e;
            }
            System.out.print("\nexit " + code + "\0");
        }
    }
}
