import com.sun.source.tree.ClassTree;
import com.sun.source.tree.CompilationUnitTree;
import com.sun.source.tree.ImportTree;
import com.sun.source.tree.MethodTree;
import com.sun.source.tree.Tree;
import com.sun.source.tree.VariableTree;
import com.sun.source.util.JavacTask;
import java.io.IOException;
import java.lang.classfile.Attributes;
import java.lang.classfile.ClassFile;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Deque;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import javax.lang.model.element.Modifier;
import javax.tools.SimpleJavaFileObject;
import javax.tools.ToolProvider;

/**
 * Deletes the class files that edits have outdated, so that Maven need compile only the sources
 * that lack one. By itself Maven compiles a changed module whole, and all modules above it.
 *
 * <p>{@code target/compiled} has the sources as they were at the last call. An edit inside a method
 * outdates only its file. An edit of a declaration also outdates the users of the class, and the
 * users of those that inherit from it or compute constants from it. The exit status is 1 if
 * everything must be compiled again. The current folder is the checkout.
 */
final class StaleClasses {
    private static final Path COPIES = Path.of("target/compiled");

    /** By source, such as {@code vm/linux/src/main/java/io/queztl/linux/Mmap.java}. */
    private final Map<Path, String> sources = new HashMap<>();

    private final Map<Path, String> classes = new HashMap<>();
    private final Set<Path> stale = new TreeSet<>();

    public static void main(String[] arguments) throws IOException {
        System.exit(new StaleClasses().update() ? 0 : 1);
    }

    private boolean update() throws IOException {
        Set<Path> all = new TreeSet<>();
        for (Path root : List.of(Path.of(""), COPIES)) {
            all.add(Path.of("pom.xml"));
            for (Path module : modules(root)) {
                all.add(root.relativize(module.resolve("pom.xml")));
                for (String tree : List.of("src/main/java", "src/test/java")) {
                    files(module.resolve(tree), ".java").forEach(f -> all.add(root.relativize(f)));
                }
            }
        }
        List<Path> edited = new ArrayList<>();
        Deque<Path> redeclared = new ArrayDeque<>();
        for (Path file : all) {
            String now = read(file);
            String before = read(COPIES.resolve(file));
            sources.put(file, now);
            if (!now.equals(before)) {
                if (file.endsWith("pom.xml") || file.endsWith("module-info.java")) {
                    return false;
                }
                edited.add(file);
                if (!Outline.of(now).declarations.equals(Outline.of(before).declarations)) {
                    redeclared.add(file);
                }
            }
        }
        stale.addAll(edited);
        Set<Path> seen = new HashSet<>(redeclared);
        while (!redeclared.isEmpty()) {
            Path file = redeclared.remove();
            for (Path user : users(file)) {
                stale.add(user);
                if (!seen.contains(user) && passesOn(user, file)) {
                    seen.add(user);
                    redeclared.add(user);
                }
            }
        }
        for (Path file : stale) {
            deleteClasses(file);
        }
        // Last, so that an interrupted call is repeated.
        for (Path file : edited) {
            Path copy = COPIES.resolve(file);
            if (Files.exists(file)) {
                Files.createDirectories(copy.getParent());
                Files.copy(file, copy, StandardCopyOption.REPLACE_EXISTING);
            } else {
                Files.delete(copy);
            }
        }
        return true;
    }

    /**
     * Class files show uses that the text does not, as in {@code a.b().c()}; the text shows the
     * uses of constants, which javac copies.
     */
    private Set<Path> users(Path source) throws IOException {
        if (classes.isEmpty()) {
            for (Path module : modules(Path.of(""))) {
                for (String tree : List.of("target/classes", "target/test-classes")) {
                    for (Path file : files(module.resolve(tree), ".class")) {
                        classes.put(file, read(file));
                    }
                }
            }
        }
        String type = typeOf(source);
        String imported = type.replace('/', '.');
        Pattern internal = Pattern.compile(Pattern.quote(type) + "\\b");
        Set<Path> users = new HashSet<>();
        for (Map.Entry<Path, String> each : classes.entrySet()) {
            if (each.getValue().contains(type) && internal.matcher(each.getValue()).find()) {
                users.add(sourceOf(each.getKey()));
            }
        }
        sources.forEach((file, text) -> {
            if (text.contains(nameOf(source)) && file.toString().endsWith(".java")) {
                boolean near = packageOf(file).equals(packageOf(source));
                if (mentions(text, near ? nameOf(source) : imported)) {
                    users.add(file);
                }
            }
        });
        return users;
    }

    private boolean passesOn(Path user, Path source) throws IOException {
        String text = sources.getOrDefault(user, "");
        return text.contains(nameOf(source))
                && mentions(Outline.of(text).inherited.toString(), nameOf(source));
    }

    /** Deletes the module's jar too: Maven would not notice that a class has gone. */
    private static void deleteClasses(Path source) throws IOException {
        Path target = source.subpath(0, 2).resolve("target");
        boolean test = source.getName(3).toString().equals("test");
        Path folder = target.resolve(test ? "test-classes" : "classes").resolve(packageOf(source));
        for (Path file : children(folder)) {
            if (file.toString().endsWith(".class") && sourceOf(file).equals(source)) {
                Files.delete(file);
            }
        }
        for (Path file : test ? List.<Path>of() : children(target)) {
            if (file.toString().endsWith(".jar")) {
                Files.delete(file);
            }
        }
    }

    private static Path sourceOf(Path classFile) throws IOException {
        boolean test = classFile.getName(3).toString().equals("test-classes");
        Path beside =
                classFile
                        .subpath(0, 2)
                        .resolve(test ? "src/test/java" : "src/main/java")
                        .resolve(classFile.subpath(4, classFile.getNameCount()));
        Path usual = beside.resolveSibling(nameOf(classFile) + ".java");
        if (Files.exists(usual)) {
            return usual;
        }
        // The source was deleted, or has several top-level classes.
        return ClassFile.of()
                .parse(classFile)
                .findAttribute(Attributes.sourceFile())
                .map(name -> beside.resolveSibling(name.sourceFile().stringValue()))
                .orElse(usual);
    }

    private static String typeOf(Path source) {
        return packageOf(source) + "/" + nameOf(source);
    }

    private static String packageOf(Path source) {
        int end = source.getNameCount() - 1;
        return end > 5 ? source.subpath(5, end).toString() : "";
    }

    private static String nameOf(Path file) {
        return file.getFileName().toString().split("[.$]", 2)[0];
    }

    private static boolean mentions(String text, String name) {
        return text.contains(name)
                && Pattern.compile("\\b" + Pattern.quote(name) + "\\b").matcher(text).find();
    }

    private static String read(Path file) throws IOException {
        return Files.exists(file) ? Files.readString(file, StandardCharsets.ISO_8859_1) : "";
    }

    private static List<Path> modules(Path root) throws IOException {
        List<Path> modules = new ArrayList<>();
        for (String layer : List.of("vm", "service", "frontends", "testing")) {
            modules.addAll(children(root.resolve(layer)));
        }
        return modules;
    }

    private static List<Path> children(Path folder) throws IOException {
        try (Stream<Path> all = Files.isDirectory(folder) ? Files.list(folder) : Stream.of()) {
            return all.toList();
        }
    }

    private static List<Path> files(Path tree, String suffix) throws IOException {
        try (Stream<Path> all = Files.isDirectory(tree) ? Files.walk(tree) : Stream.of()) {
            return all.filter(file -> file.toString().endsWith(suffix)).toList();
        }
    }

    /** What other files can depend on in a source. */
    private static final class Outline {
        private static final Pattern CONSTANT_TYPE = Pattern.compile("[a-z]+|String");

        /** Without comments, bodies, private methods, and the imports that only these use. */
        final List<String> declarations = new ArrayList<>();

        /** The supertypes and the constants' values, with their imports. */
        final List<String> inherited = new ArrayList<>();

        private final Map<String, String> privateConstants = new HashMap<>();

        static Outline of(String text) throws IOException {
            Outline outline = new Outline();
            JavacTask task =
                    (JavacTask)
                            ToolProvider.getSystemJavaCompiler()
                                    .getTask(
                                            null,
                                            null,
                                            error -> {}, // Maven reports them
                                            List.of("-proc:none"),
                                            null,
                                            List.of(
                                                    SimpleJavaFileObject.forSource(
                                                            URI.create("Source.java"), text)));
            for (CompilationUnitTree unit : task.parse()) {
                outline.declarations.add(String.valueOf(unit.getPackage()));
                unit.getTypeDecls().forEach(outline::add);
                outline.addUsed(outline.declarations, unit.getImports());
                outline.addUsed(outline.inherited, unit.getImports());
            }
            return outline;
        }

        private void add(Tree member) {
            switch (member) {
                case ClassTree type -> {
                    String above = type.getExtendsClause() + " " + type.getImplementsClause();
                    inherited.add(above);
                    declare(type.getModifiers(), type.getKind(), type.getSimpleName(), above);
                    declare(type.getTypeParameters(), type.getPermitsClause());
                    // The components of a record are private fields, with public accessors.
                    for (Tree each : type.getMembers()) {
                        if (type.getKind() == Tree.Kind.RECORD
                                && each instanceof VariableTree field
                                && field.getInitializer() == null) {
                            declare(field);
                        } else {
                            add(each);
                        }
                    }
                    declare("end");
                }
                case MethodTree method -> {
                    if (!method.getModifiers().getFlags().contains(Modifier.PRIVATE)
                            || method.getReturnType() == null) {
                        declare(method.getModifiers(), method.getTypeParameters());
                        declare(method.getReturnType(), method.getName(), method.getParameters());
                        declare(method.getThrows(), method.getDefaultValue());
                    }
                }
                case VariableTree field -> {
                    boolean constant =
                            CONSTANT_TYPE.matcher(String.valueOf(field.getType())).matches();
                    String value = constant ? String.valueOf(field.getInitializer()) : "";
                    if (field.getModifiers().getFlags().contains(Modifier.PRIVATE)) {
                        privateConstants.put(field.getName().toString(), value);
                    } else {
                        declare(field.getModifiers(), field.getType(), field.getName(), value);
                        inherited.add(value);
                    }
                }
                default -> {}
            }
        }

        private void declare(Object... parts) {
            declarations.add(Arrays.toString(parts));
        }

        /** Adds the private constants and the imports that some lines depend on. */
        private void addUsed(List<String> lines, List<? extends ImportTree> imports) {
            Set<String> added = new HashSet<>();
            for (int i = 0; i < lines.size(); i++) {
                for (String word : lines.get(i).split("\\W+")) {
                    if (privateConstants.containsKey(word) && added.add(word)) {
                        lines.add(privateConstants.get(word));
                    }
                }
            }
            String text = lines.toString();
            for (ImportTree each : imports) {
                String name = each.getQualifiedIdentifier().toString();
                if (name.endsWith("*") || mentions(text, name.replaceFirst(".*\\.", ""))) {
                    lines.add(name);
                }
            }
        }
    }
}
