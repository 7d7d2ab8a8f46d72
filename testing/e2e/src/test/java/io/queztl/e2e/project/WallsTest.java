package io.queztl.e2e.project;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Packages lean on each other in one direction, as modules must. Imports tell who leans on whom:
 * code names no class by its package.
 */
class WallsTest {
    private static final Path CHECKOUT = Path.of("../..").toAbsolutePath().normalize();
    private static final Pattern PACKAGE = Pattern.compile("(?m)^package ([\\w.]+);");
    private static final Pattern IMPORT =
            Pattern.compile("(?m)^import (?:static )?(io\\.queztl\\.[a-z0-9.]+)\\.[A-Z]");

    /** A class of ours by its package, in a line that is no import, comment or text. */
    private static final Pattern QUALIFIED =
            Pattern.compile(
                    "(?m)^(?!import |package |\\s*(?:/?\\*|//))[^\"\\n]*?(?<![\\w.])"
                            + "(io\\.queztl\\.[a-z0-9.]+\\.[A-Z]\\w*)");

    /** The software CPU's fields are read without interfaces; see docs/inside/emulator.md. */
    private static final String CPU = "io.queztl.emulator";

    /** The folders of modules, lowest first. */
    private static final List<String> FOLDERS = List.of("vm", "service", "frontends", "testing");

    private static final String RUNNER = "io.queztl.runner";

    /** Comments, text blocks, strings and character literals. */
    private static final Pattern NOT_CODE =
            Pattern.compile(
                    "(?s)/\\*.*?\\*/|//[^\\n]*|\"{3}.*?\"{3}|\"(?:[^\"\\\\]++|\\\\.)*+\"|'\\\\?.'");

    /** What each package names of others. */
    private static Map<String, Set<String>> imports() throws IOException {
        Map<String, Set<String>> imports = new TreeMap<>();
        for (Path source : sources()) {
            String text = Files.readString(source);
            Matcher own = PACKAGE.matcher(text);
            if (own.find()) {
                Set<String> named = imports.computeIfAbsent(own.group(1), p -> new TreeSet<>());
                Matcher other = IMPORT.matcher(text);
                while (other.find()) {
                    named.add(other.group(1));
                }
                named.remove(own.group(1));
            }
        }
        assertThat(imports).containsKeys("io.queztl.machine.memory", "io.queztl.cli");
        return imports;
    }

    @Test
    void packages_leanOnEachOtherInOneDirection() throws IOException {
        Map<String, Set<String>> imports = imports();
        List<String> circles = new ArrayList<>();
        imports.forEach((name, named) -> {
            for (String other : named) {
                if (!name.startsWith(CPU) && reach(imports, other).contains(name)) {
                    circles.add(name + " and " + other);
                }
            }
        });
        assertThat(circles).isEmpty();
    }

    @Test
    void folders_useOnlyThoseBelowThem() throws IOException {
        Map<String, Integer> layers = new TreeMap<>();
        for (Path source : sources()) {
            Matcher own = PACKAGE.matcher(Files.readString(source));
            if (own.find()) {
                String folder = CHECKOUT.relativize(source).getName(0).toString();
                assertThat(FOLDERS).as("the folder of %s", source).contains(folder);
                layers.put(own.group(1), FOLDERS.indexOf(folder));
            }
        }
        assertThat(layers).containsEntry("io.queztl.linux", 0).containsEntry("io.queztl.cli", 2);
        List<String> upwards = new ArrayList<>();
        imports()
                .forEach((name, named) -> {
                    for (String other : named) {
                        if (layers.getOrDefault(other, FOLDERS.indexOf("testing"))
                                > layers.get(name)) {
                            upwards.add(name + " -> " + other);
                        }
                    }
                });
        assertThat(upwards).isEmpty();
    }

    @Test
    void runnerClasses_haveNoCycle() throws IOException {
        Map<String, Set<String>> uses = classUses(RUNNER);
        assertThat(uses.get(RUNNER + ".VmRunner"))
                .as("references within a package and by import are both seen")
                .contains(RUNNER + ".GuestRun", RUNNER + ".start.VmSource");
        List<String> cycles = new ArrayList<>();
        uses.forEach((name, used) -> {
            for (String other : used) {
                if (reach(uses, other).contains(name)) {
                    cycles.add(name + " -> " + other);
                }
            }
        });
        assertThat(cycles).isEmpty();
    }

    /** The top-level classes that each class below a package names in its code. */
    private static Map<String, Set<String>> classUses(String root) throws IOException {
        Map<String, String> texts = new TreeMap<>();
        for (Path source : sources()) {
            String name = source.toString().replaceFirst(".*/src/main/java/(.*)[.]java", "$1");
            if (name.startsWith(root.replace('.', '/') + "/")) {
                texts.put(name.replace('/', '.'), Files.readString(source));
            }
        }
        Map<String, Set<String>> uses = new TreeMap<>();
        texts.forEach((name, text) -> {
            String code = NOT_CODE.matcher(text).replaceAll(" ");
            Set<String> identifiers = new HashSet<>(List.of(code.split("\\W+")));
            String ownPackage = name.substring(0, name.lastIndexOf('.') + 1);
            Set<String> used = new TreeSet<>();
            for (String other : texts.keySet()) {
                String simple = other.substring(other.lastIndexOf('.') + 1);
                boolean visible = other.equals(ownPackage + simple) || code.contains(other);
                if (visible && identifiers.contains(simple) && !other.equals(name)) {
                    used.add(other);
                }
            }
            uses.put(name, used);
        });
        return uses;
    }

    /** The walls inside modules that {@code ARCHITECTURE.md} promises. */
    @ParameterizedTest(name = "{0}")
    @CsvSource(
            delimiter = '|',
            textBlock =
                    """
                    only its reference imports the cli    | io.queztl.(?!cli)(?!manual ).* io.queztl.cli.*
                    only the command line imports runner  | io.queztl(?!.cli)(?!.runner)[^ ]* io.queztl.runner.*
                    a runner does not import its node     | io.queztl.runner.* io.queztl.node.*
                    the command line knows no accelerator | io.queztl.cli.* io.queztl.emulator.*
                    a VirtIO device knows no other        | io.queztl.devices.virtio.(\\w+) io.queztl.devices.virtio.(?!\\1).+
                    floating point knows no CPU           | io.queztl.emulator.fpu io.queztl.emulator(?!.fpu).*
                    """)
    void wall_isNotCrossed(String wall, String crossing) throws IOException {
        List<String> crossings = new ArrayList<>();
        imports()
                .forEach(
                        (name, named) -> named.forEach(other -> crossings.add(name + " " + other)));
        assertThat(crossings).as(wall).noneMatch(each -> each.matches(crossing));
    }

    /** Code receives a Home, so that several nodes can live in one JVM. */
    @Test
    void environment_isReadByEntryPointsOnly() throws IOException {
        List<String> readers = new ArrayList<>();
        for (Path source : sources()) {
            String code = NOT_CODE.matcher(Files.readString(source)).replaceAll(" ");
            if (code.contains("getenv")
                    && !code.contains("void main(")
                    && !source.startsWith(CHECKOUT.resolve("testing"))) {
                readers.add(String.valueOf(source.getFileName()));
            }
        }
        // The libraries have no main method.
        assertThat(readers).containsExactlyInAnyOrder("VmHost.java", "QueztlStrategy.java");
    }

    /** A fork of the standby runner has the JDK's state of the original. */
    @Test
    void codeOfRunners_takesNoIdOrSeedFromTheJdksState() throws IOException {
        Pattern inRunner = Pattern.compile("vm/.*|service/(base|api|store|guests|runner)/.*");
        Pattern inherited =
                Pattern.compile(
                        "ProcessHandle\\.current|ThreadLocalRandom|Math\\.random"
                                + "|new (Splittable)?Random\\(\\)");
        List<String> found = new ArrayList<>();
        for (Path source : sources()) {
            if (inRunner.matcher(CHECKOUT.relativize(source).toString()).matches()
                    && inherited.matcher(Files.readString(source)).find()) {
                found.add(String.valueOf(source.getFileName()));
            }
        }
        assertThat(found).containsExactly("OwnProcess.java");
    }

    /** A rewording must not change what the code does: errors have codes and types. */
    @Test
    void messagesOfExceptions_decideNothing() throws IOException {
        assertThat(testsMessage("if (String.valueOf(e.getMessage())\n.contains(FULL))")).isTrue();
        assertThat(testsMessage("String why = Reasons.of(e); why.matches(\"full\")")).isTrue();
        assertThat(testsMessage("Objects.equals(e.getMessage(), text)")).isTrue();
        assertThat(testsMessage("String m = e.getMessage(); m.endsWith(\".\")")).isFalse();
        List<String> found = new ArrayList<>();
        for (Path source : sources()) {
            if (testsMessage(Files.readString(source))) {
                found.add(String.valueOf(source.getFileName()));
            }
        }
        // MemberErrors only avoids repeating a word. DiskSpace reads the JDK's texts for
        // downloads.
        assertThat(found)
                .contains("ForeignErrors.java")
                .isSubsetOf("ForeignErrors.java", "MemberErrors.java", "DiskSpace.java");
    }

    /** Trimming a final period, and comparing with the last failure to log it once, are allowed. */
    private static boolean testsMessage(String source) {
        String code = NOT_CODE.matcher(source.replace(".endsWith(\".\")", "")).replaceAll("\"\"");
        String message =
                "(?:\\.get(?:Message|LocalizedMessage|Reason)\\(\\)|Reasons\\.\\w+\\(\\w+\\))";
        String test =
                "\\)*\\s*(?:\\.toLowerCase\\([\\w.]*\\)\\s*)?\\."
                        + "(?:contains|startsWith|endsWith|matches|indexOf"
                        + "|equals\\w*(?=\\([\"A-Z]))\\(";
        String argument = "(?:equals\\w*|switch )\\((?:String\\.valueOf\\()?\\w*";
        if (Pattern.compile(message + test + "|" + argument + message).matcher(code).find()) {
            return true;
        }
        // A variable that holds a message, up to the end of its method.
        Matcher held = Pattern.compile("String (\\w+) =[^;]*?" + message + "[^;]*;").matcher(code);
        while (held.find()) {
            int end = code.indexOf("\n    }", held.end());
            String rest = code.substring(held.end(), end < 0 ? code.length() : end);
            if (Pattern.compile("\\b" + held.group(1) + test).matcher(rest).find()) {
                return true;
            }
        }
        return false;
    }

    /** Other loggers are slow to start, have no limits, and do not reach the events. */
    @Test
    void loggers_areOnlyBehindLog() throws IOException {
        List<String> found = new ArrayList<>();
        for (Path source : sources()) {
            String code = NOT_CODE.matcher(Files.readString(source)).replaceAll(" ");
            if (code.contains("System.getLogger")) {
                found.add(String.valueOf(source.getFileName()));
            }
        }
        assertThat(found).containsExactly("Log.java");
    }

    @Test
    void classes_areImported() throws IOException {
        List<String> named = new ArrayList<>();
        for (Path source : sources()) {
            Matcher name = QUALIFIED.matcher(Files.readString(source));
            while (name.find() && !source.endsWith("module-info.java")) {
                named.add(CHECKOUT.relativize(source) + ": " + name.group(1));
            }
        }
        assertThat(named).isEmpty();
    }

    /** All packages that one leans on, itself included. */
    private static Set<String> reach(Map<String, Set<String>> imports, String from) {
        Set<String> seen = new HashSet<>(Set.of(from));
        Deque<String> next = new ArrayDeque<>(seen);
        while (!next.isEmpty()) {
            for (String other : imports.getOrDefault(next.pop(), Set.of())) {
                if (seen.add(other)) {
                    next.push(other);
                }
            }
        }
        return seen;
    }

    /** Those of the product, without what only tests use. */
    private static List<Path> sources() throws IOException {
        try (Stream<Path> all = Files.walk(CHECKOUT)) {
            return all.filter(file -> file.toString().contains("/src/main/java/"))
                    .filter(file -> !file.startsWith(CHECKOUT.resolve("target")))
                    .filter(file -> !file.startsWith(CHECKOUT.resolve("testing/testkit")))
                    .filter(file -> file.toString().endsWith(".java"))
                    .toList();
        }
    }
}
