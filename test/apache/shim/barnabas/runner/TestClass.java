package barnabas.runner;

import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import net.bytebuddy.jar.asm.AnnotationVisitor;
import net.bytebuddy.jar.asm.ClassReader;
import net.bytebuddy.jar.asm.ClassVisitor;
import net.bytebuddy.jar.asm.MethodVisitor;
import net.bytebuddy.jar.asm.Opcodes;

/** What one class file declares. It is read instead of loaded, because some classes need libraries that are not installed. */
final class TestClass extends ClassVisitor {
    private static final List<String> HARNESSES =
        List.of("/QuorumTestHarness", "/KafkaClusterTestKit", "/EmbeddedKafkaCluster", "kafka/server/KafkaRaftServer;");

    final String name;
    final boolean isAbstract;
    final List<String> parents = new ArrayList<>();
    /** Whether the class names a type that starts a cluster. Then any of its tests may use one. */
    final boolean hasHarness;
    /** The methods that get a cluster from their annotation. */
    final Set<String> clusterTests = new TreeSet<>();
    final Set<String> otherTests = new TreeSet<>();
    boolean hasSharedSetup;

    TestClass(byte[] file) {
        super(Opcodes.ASM9);
        ClassReader reader = new ClassReader(file);
        name = reader.getClassName();
        isAbstract = (reader.getAccess() & Opcodes.ACC_ABSTRACT) != 0;
        parents.add(reader.getSuperName());
        parents.addAll(List.of(reader.getInterfaces()));
        hasHarness = HARNESSES.stream().anyMatch(new String(file, StandardCharsets.ISO_8859_1)::contains);
        reader.accept(this, ClassReader.SKIP_CODE);
    }

    @Override
    public MethodVisitor visitMethod(int access, String method, String descriptor, String signature, String[] exceptions) {
        return new MethodVisitor(Opcodes.ASM9) {
            @Override
            public AnnotationVisitor visitAnnotation(String type, boolean visible) {
                note(method, type);
                return null;
            }
        };
    }

    private void note(String method, String annotation) {
        if (annotation.startsWith("Lorg/apache/kafka/common/test/api/Cluster")) clusterTests.add(method);
        if (annotation.matches("Lorg/junit/.*(Test|TestTemplate|TestFactory);")) otherTests.add(method);
        // HarnessAdapter skips the setup of QuorumTestHarness.
        if (annotation.endsWith("/BeforeAll;") && !name.contains("/QuorumTestHarness")) hasSharedSetup = true;
    }
}
