package barnabas.runner;

import java.io.IOException;
import java.io.InputStream;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.zip.ZipEntry;
import java.util.zip.ZipFile;

/**
 * Prints a line "CLASS SCOPE METHOD..." for each class in the given jars that has tests with a cluster. SCOPE is "class" if its methods
 * share a setup, and "method" otherwise.
 */
public final class Catalog {
    private final Map<String, TestClass> classes = new TreeMap<>();

    public static void main(String[] jars) throws IOException {
        Catalog catalog = new Catalog();
        for (String jar : jars) {
            catalog.scan(jar);
        }
        catalog.classes.values().stream().filter(type -> !type.isAbstract).forEach(catalog::print);
    }

    private void scan(String jar) throws IOException {
        try (ZipFile zip = new ZipFile(jar)) {
            for (ZipEntry entry : Collections.list(zip.entries())) {
                if (!entry.getName().endsWith(".class")) continue;
                try (InputStream in = zip.getInputStream(entry)) {
                    TestClass type = new TestClass(in.readAllBytes());
                    classes.put(type.name, type);
                }
            }
        }
    }

    private void print(TestClass type) {
        List<TestClass> hierarchy = hierarchy(type);
        boolean hasHarness = hierarchy.stream().anyMatch(part -> part.hasHarness);
        Set<String> tests = new TreeSet<>();
        for (TestClass part : hierarchy) {
            tests.addAll(part.clusterTests);
            if (hasHarness) tests.addAll(part.otherTests);
        }
        String scope = hierarchy.stream().anyMatch(part -> part.hasSharedSetup) ? "class" : "method";
        if (!tests.isEmpty()) System.out.println(type.name.replace('/', '.') + " " + scope + " " + String.join(" ", tests));
    }

    /** Returns the class and those of its ancestors that are in the jars. */
    private List<TestClass> hierarchy(TestClass type) {
        List<TestClass> all = new ArrayList<>(List.of(type));
        for (String parent : type.parents) {
            if (parent != null && classes.containsKey(parent)) all.addAll(hierarchy(classes.get(parent)));
        }
        return all;
    }
}
