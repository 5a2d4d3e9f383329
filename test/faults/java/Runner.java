import java.io.*;
import java.lang.reflect.InvocationTargetException;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.*;
import java.util.stream.Collectors;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.*;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.errors.ApiException;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.serialization.*;
import org.apache.kafka.common.utils.internals.Exit;

/**
 * Runs Apache Kafka's tools and scripts for its client side by side in one JVM.
 *
 * The input line "DIR PROGRAM ARGS..." starts a call whose standard streams are files in DIR, and
 * "DIR" alone stops its threads. The output line "EXIT DIR" reports its end. PROGRAM is a class,
 * or Producer, Consumer or Admin with the steps of scripts_test.go.
 */
public class Runner {
    static final PrintStream OUT = System.out, ERR = System.err;
    static final InheritableThreadLocal<Call> CURRENT = new InheritableThreadLocal<>();

    /** Stands for the process of a tool: its streams, shutdown hooks and exit code. */
    static class Call {
        final String dir;
        final InputStream in;
        final OutputStream out, err;
        final List<Runnable> hooks = new CopyOnWriteArrayList<>();
        final CompletableFuture<Integer> exit = new CompletableFuture<>();
        volatile boolean ended;

        Call(String dir) throws IOException {
            this.dir = dir;
            in = new FileInputStream(dir + "/stdin");
            out = new FileOutputStream(dir + "/stdout");
            err = new FileOutputStream(dir + "/stderr");
        }

        void run(String program, String[] args) {
            CURRENT.set(this);
            ClassLoader tools = new ToolLoader();
            Thread.currentThread().setContextClassLoader(tools);
            Thread main = new Thread(() -> {
                try {
                    if (program.contains(".")) tools.loadClass(program).getMethod("main", String[].class).invoke(null, (Object) args);
                    else new Script(dir).run(program, args);
                    // This tool's threads go on after main has returned.
                    if (!program.endsWith("ReplicaVerificationTool")) exit.complete(0);
                } catch (Throwable e) {
                    if (!exit.isDone()) (e instanceof InvocationTargetException ? e.getCause() : e).printStackTrace();
                    exit.complete(1);
                }
            });
            main.start();
            int code = exit.join();
            try {
                hooks.forEach(Runnable::run);
                runtimeHooks().forEach(Thread::run);
            } finally {
                ended = true;
                OUT.println(code + " " + dir);
            }
        }
    }

    /** Returns the hooks that threads of the current call gave to Runtime.addShutdownHook. */
    static List<Thread> runtimeHooks() {
        try {
            Class<?> registry = Class.forName("java.lang.ApplicationShutdownHooks");
            var field = registry.getDeclaredField("hooks");
            field.setAccessible(true);
            synchronized (registry) {
                return ((Map<?, ?>) field.get(null)).keySet().stream().map(Thread.class::cast)
                    .filter(hook -> hook.getThreadGroup() == Thread.currentThread().getThreadGroup()).toList();
            }
        } catch (ReflectiveOperationException e) {
            throw new IllegalStateException(e);
        }
    }

    /** Gives a call its own copy of the tools' classes, some of which keep state in static fields. */
    static class ToolLoader extends ClassLoader {
        @Override protected synchronized Class<?> loadClass(String name, boolean resolve) throws ClassNotFoundException {
            if (!name.startsWith("org.apache.kafka.tools.")) return super.loadClass(name, resolve);
            Class<?> loaded = findLoadedClass(name);
            if (loaded != null) return loaded;
            try (InputStream in = getResourceAsStream(name.replace('.', '/') + ".class")) {
                if (in == null) throw new ClassNotFoundException(name);
                byte[] code = in.readAllBytes();
                return defineClass(name, code, 0, code.length);
            } catch (IOException e) {
                throw new ClassNotFoundException(name, e);
            }
        }
    }

    static PrintStream routed(boolean stdout) {
        return new PrintStream(new OutputStream() {
            public void write(int b) throws IOException { write(new byte[] {(byte) b}, 0, 1); }

            public void write(byte[] b, int from, int length) throws IOException {
                Call call = CURRENT.get();
                if (call == null) ERR.write(b, from, length);
                else if (!call.ended) (stdout ? call.out : call.err).write(b, from, length);
            }
        }, true) {
            @Override public void close() {}
        };
    }

    public static void main(String[] unused) throws Exception {
        BufferedReader requests = new BufferedReader(new InputStreamReader(System.in));
        org.slf4j.LoggerFactory.getLogger(Runner.class); // registers the logger's shutdown hook outside any call
        System.setOut(routed(true));
        System.setErr(routed(false));
        System.setIn(new InputStream() {
            public int read() throws IOException { return CURRENT.get().in.read(); }
        });
        Exit.Procedure exit = (code, message) -> {
            CURRENT.get().exit.complete(code);
            // As in a process, nothing runs after the call, not even a finally block.
            while (true) java.util.concurrent.locks.LockSupport.park();
        };
        Exit.setExitProcedure(exit);
        Exit.setHaltProcedure(exit);
        Exit.setShutdownHookAdder((name, hook) -> CURRENT.get().hooks.add(hook));
        OUT.println("ready");
        Map<String, ThreadGroup> groups = new HashMap<>();
        for (String line; (line = requests.readLine()) != null; ) {
            String[] words = line.split(" ");
            if (words.length == 1) {
                groups.get(words[0]).interrupt();
                continue;
            }
            Call call = new Call(words[0]);
            groups.put(call.dir, new ThreadGroup(call.dir));
            new Thread(groups.get(call.dir), () -> call.run(words[1], Arrays.copyOfRange(words, 2, words.length))).start();
        }
        Runtime.getRuntime().halt(0);
    }

    static class Script {
        final Properties properties = new Properties();
        final String id;
        final TopicPartition first;
        int sent;

        interface Step { Object run(String name, int[] n) throws Exception; }

        Script(String dir) throws IOException {
            try (InputStream in = new FileInputStream(dir + "/config")) { properties.load(in); }
            id = properties.getProperty("client.id");
            first = new TopicPartition(id, 0);
        }

        void run(String program, String[] steps) {
            if (program.equals("Producer")) {
                try (var p = new KafkaProducer<>(properties, new StringSerializer(), new StringSerializer())) { each(steps, (name, n) -> step(p, name, n)); }
            } else if (program.equals("Consumer")) {
                try (var c = new KafkaConsumer<>(properties, new StringDeserializer(), new StringDeserializer())) { each(steps, (name, n) -> step(c, name, n)); }
            } else {
                try (var a = Admin.create(properties)) { each(steps, (name, n) -> step(a, name)); }
            }
        }

        void each(String[] steps, Step step) {
            for (String word : steps) {
                String[] parts = word.split("[=,]");
                Object result;
                try {
                    result = step.run(parts[0], Arrays.stream(parts).skip(1).mapToInt(Integer::parseInt).toArray());
                } catch (Exception e) {
                    result = kind(e);
                }
                System.out.println(word + ": " + (result == null ? "ok" : result));
            }
        }

        static String kind(Throwable e) {
            for (Throwable cause = e; cause != null; cause = cause.getCause()) {
                if (cause instanceof IllegalStateException) return "illegal state";
                if (cause instanceof OffsetOutOfRangeException) return "OFFSET_OUT_OF_RANGE";
                if (cause instanceof ApiException) return Errors.forException(cause).name();
            }
            return e.toString();
        }

        Object step(KafkaProducer<String, String> p, String name, int[] n) throws Exception {
            switch (name) {
                case "send": return send(p, n[0], n[1], n[2]);
                case "partitions": return p.partitionsFor(id).size();
                case "init": p.initTransactions(); return null;
                case "begin": p.beginTransaction(); return null;
                case "offsets": p.sendOffsetsToTransaction(Map.of(first, new OffsetAndMetadata(2)), groupWithoutMember()); return null;
                case "commit": p.commitTransaction(); return null;
                case "abort": p.abortTransaction(); return null;
                default: return "unknown step";
            }
        }

        @SuppressWarnings({"deprecation", "removal"})
        ConsumerGroupMetadata groupWithoutMember() { return new ConsumerGroupMetadata(id); }

        String send(KafkaProducer<String, String> p, int partition, int size, int count) {
            List<Future<RecordMetadata>> pending = new ArrayList<>();
            for (int i = 0; i < count; i++) {
                String value = "v" + sent++;
                pending.add(p.send(new ProducerRecord<>(id, partition < 0 ? null : partition, null, value + ".".repeat(size - value.length()))));
            }
            LinkedList<String> results = new LinkedList<>();
            for (var future : pending) {
                String result;
                try {
                    long offset = future.get().offset();
                    result = count > 2 ? "delivered" : "" + offset;
                } catch (Exception e) {
                    result = kind(e);
                }
                if (!result.equals(results.peekLast())) results.add(result);
            }
            return String.join(" ", results);
        }

        Object step(KafkaConsumer<String, String> c, String name, int[] n) {
            switch (name) {
                case "subscribe": c.subscribe(List.of(id)); return null;
                case "assign": c.assign(c.partitionsFor(id).stream().map(p -> new TopicPartition(id, p.partition())).toList()); return null;
                case "seek": c.seek(first, 0); return null;
                case "read":
                    List<String> read = new ArrayList<>();
                    while (read.size() < n[0]) c.poll(Duration.ofSeconds(1)).forEach(r -> read.add(r.partition() + "@" + r.offset() + "=" + r.value()));
                    return String.join(" ", read);
                case "commit": c.commitSync(); return null;
                case "committed": return offsetOf(c.committed(Set.of(first)));
                case "position": return c.position(first);
                case "end": return c.endOffsets(Set.of(first)).get(first);
                default: return "unknown step";
            }
        }

        Object offsetOf(Map<TopicPartition, OffsetAndMetadata> offsets) {
            return offsets.get(first) == null ? "none" : offsets.get(first).offset();
        }

        Object step(Admin a, String name) throws Exception {
            var topic = new ConfigResource(ConfigResource.Type.TOPIC, id);
            var ids = List.of(id);
            switch (name) {
                case "create": return a.createTopics(List.of(new NewTopic(id + "-new", 1, (short) 2))).all().get();
                case "delete": return a.deleteTopics(ids).all().get();
                case "describe": return a.describeTopics(ids).allTopicNames().get().get(id).partitions().stream()
                    .map(p -> "" + (p.leader() != null && p.leader().id() >= 0)).collect(Collectors.joining(" "));
                case "alter-configs": return a.incrementalAlterConfigs(Map.of(topic,
                    List.of(new AlterConfigOp(new ConfigEntry("retention.ms", "99999999"), AlterConfigOp.OpType.SET)))).all().get();
                case "describe-configs": return a.describeConfigs(List.of(topic)).all().get().get(topic).get("max.message.bytes").value();
                case "list-offsets": return a.listOffsets(Map.of(first, OffsetSpec.latest())).all().get().get(first).offset();
                case "delete-records": return a.deleteRecords(Map.of(first, RecordsToDelete.beforeOffset(2))).lowWatermarks().get(first).get().lowWatermark();
                case "group-offsets": return offsetOf(a.listConsumerGroupOffsets(id).partitionsToOffsetAndMetadata().get());
                case "alter-offsets": return a.alterConsumerGroupOffsets(id, Map.of(first, new OffsetAndMetadata(2))).all().get();
                case "delete-offsets": return a.deleteConsumerGroupOffsets(id, Set.of(first)).all().get();
                case "describe-group": return a.describeConsumerGroups(ids).all().get().get(id).groupState();
                case "delete-group": return a.deleteConsumerGroups(ids).all().get();
                case "producers": return a.describeProducers(List.of(first)).all().get().get(first).activeProducers().size();
                case "transaction": return a.describeTransactions(ids).all().get().get(id).state();
                case "fence": return a.fenceProducers(ids).all().get();
                case "elect":
                    var error = a.electLeaders(ElectionType.UNCLEAN, Set.of(first)).partitions().get().get(first);
                    return error.isEmpty() ? "true" : kind(error.get()).replace("ELECTION_NOT_NEEDED", "false");
                default: return "unknown step";
            }
        }
    }
}
