package io.queztl.gpu.clang;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.Writer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.SortedSet;
import java.util.StringJoiner;
import java.util.TreeMap;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Turns OpenCL C into SPIR-V, one build at a time. Thread-safe.
 *
 * <pre>
 *   source ─ clang ─▶ object ─ llvm-link ─▶ library ─ opt, llvm-spirv ─▶ SPIR-V
 * </pre>
 *
 * <p>Objects and libraries are LLVM bitcode that is not optimised yet: only a whole program shows
 * which of its functions are used, and large programs use few of theirs.
 */
public final class Clang implements OpenClCompiler {
    /** The extensions of OpenCL C that programs may use. */
    public static final List<String> EXTENSIONS =
            List.of(
                    "cl_khr_byte_addressable_store",
                    "cl_khr_fp64",
                    "cl_khr_global_int32_base_atomics",
                    "cl_khr_global_int32_extended_atomics",
                    "cl_khr_local_int32_base_atomics",
                    "cl_khr_local_int32_extended_atomics",
                    "cl_khr_int64_base_atomics",
                    "cl_khr_int64_extended_atomics");

    private static final int MAX_RESULT = 24 << 20;
    private static final String SYSTEM = "/.queztl-system";

    /** The second is for programs of which the first makes what SPIR-V cannot express. */
    private static final List<String> PASSES =
            List.of("default<O2>", "globaldce,function(sroa,early-cse)");

    private static final Pattern FUNCTION = Pattern.compile("^define (?:\\w+ )*?spir_func ");

    private final Toolchain tools;
    private final String identity;
    private final Path folder;
    private final ConfinedShell shell;
    private final BuildCache cache;

    private interface Steps {
        Build run() throws IOException;
    }

    /**
     * Starts the confined process.
     *
     * @param work an empty folder for this object alone
     * @param cache the folder of results
     * @param version Queztl's version, which is part of every key in the cache
     * @throws IOException if the host cannot confine the compiler
     */
    public Clang(Toolchain tools, Path work, Path cache, String version) throws IOException {
        this.tools = tools;
        this.cache = new BuildCache(cache);
        identity = version + " " + tools.identity();
        folder = work.toRealPath();
        shell = new ConfinedShell(tools, folder);
    }

    @Override
    public Build compile(Source source) {
        return frontEnd(
                source,
                "-finclude-default-header -fdeclare-opencl-builtins -cl-kernel-arg-info -O2 -disable-llvm-passes -emit-llvm-bc");
    }

    @Override
    public Build preprocess(Source source) {
        return frontEnd(source, "-E -P");
    }

    private Build frontEnd(Source source, String action) {
        SortedSet<String> needed = source.literalIncludes();
        if (!needed.isEmpty()) {
            return Build.needing(needed);
        }
        List<byte[]> inputs = new ArrayList<>(List.of(source.text()));
        inputs.add(String.join("\0", source.options().flags()).getBytes(UTF_8));
        // A program without headers gives the same result in any folder.
        if (new String(source.text(), ISO_8859_1).contains("include")) {
            inputs.add(String.join("\0", source.searchPath()).getBytes(UTF_8));
            inputs.add(String.join("\0", source.absent()).getBytes(UTF_8));
        }
        source.files()
                .forEach((path, content) -> inputs.addAll(List.of(path.getBytes(UTF_8), content)));
        return cached(
                action,
                inputs,
                () -> {
                    writeOverlay(source);
                    ConfinedShell.Result result = clang(source, action + " -o -");
                    if (!result.succeeded() && result.log().contains("file not found")) {
                        SortedSet<String> more = source.candidates(headers(source));
                        if (!more.isEmpty()) {
                            return Build.needing(more);
                        }
                    }
                    return outcome(result);
                });
    }

    /** Writes the files, and a map from the guest's paths to them that hides the host's. */
    private void writeOverlay(Source source) throws IOException {
        Map<String, Path> places = new TreeMap<>();
        for (Map.Entry<String, byte[]> file : source.files().entrySet()) {
            places.put(file.getKey(), Files.write(input(places.size()), file.getValue()));
        }
        Path main = Files.writeString(input(places.size()), "#line 1 \"program.cl\"\n");
        places.put(source.path(), Files.write(main, source.text(), StandardOpenOption.APPEND));
        places.put(SYSTEM + "/opencl-c-base.h", tools.header());
        // Clang crashes unless its working folder exists in the map.
        places.put(folder.resolve("overlay").toString(), tools.header());
        StringJoiner map =
                new StringJoiner(
                        ",\n",
                        "{version: 0, fallthrough: false, use-external-names: false, roots: [\n",
                        "]}\n");
        places.forEach((path, file) ->
                map.add(
                        "{type: file, name: %s, external-contents: %s}"
                                .formatted(
                                        ConfinedShell.quoted(path),
                                        ConfinedShell.quoted(file.toString()))));
        Files.writeString(folder.resolve("overlay"), map.toString());
    }

    private Path input(int number) {
        return folder.resolve("input" + number);
    }

    private ConfinedShell.Result clang(Source source, String action) throws IOException {
        List<String> line =
                words(
                        "-cc1 -triple spir64-unknown-unknown -cl-std=CL1.2 -ferror-limit 20 -fno-builtin -nostdsysteminc -nobuiltininc -ivfsoverlay overlay"
                                + " -D__OPENCL_VERSION__=120 -U__IMAGE_SUPPORT__ -internal-isystem %s -cl-ext=-all,+%s %s"
                                        .formatted(SYSTEM, String.join(",+", EXTENSIONS), action));
        if (tools.version() == 15 || tools.version() == 16) {
            // Their translators need pointers with types.
            line.add("-no-opaque-pointers");
        }
        line.addAll(source.options().flags());
        source.searchPath().forEach(each -> line.add("-I" + each));
        line.addAll(List.of("-x", "cl", source.path()));
        return shell.run(tools.program("clang"), line);
    }

    /** Lists the headers of a source, also those that are missing and whose names macros make. */
    private List<String> headers(Source source) throws IOException {
        clang(source, "-Eonly -MG -MT program -dependency-file -");
        String rule = new String(outcome(new ConfinedShell.Result(true, "")).code(), UTF_8);
        return Stream.of(rule.replace("\\\n", " ").strip().split("(?<!\\\\)\\s+"))
                .skip(1)
                .map(name -> name.replaceAll("\\\\([ #])", "$1").replace("$$", "$"))
                .toList();
    }

    @Override
    public Build link(List<byte[]> objects, boolean library) {
        return cached(
                library ? "library" : "SPIR-V",
                objects,
                () -> {
                    List<String> line = words(library ? "-f -o -" : "-S -o -");
                    for (int i = 0; i < objects.size(); i++) {
                        line.add(Files.write(input(i), objects.get(i)).toString());
                    }
                    ConfinedShell.Result linked = shell.run(tools.program("llvm-link"), line);
                    return library || !linked.succeeded() ? outcome(linked) : translate();
                });
    }

    private Build translate() throws IOException {
        prepareForOptimiser(input(0));
        ConfinedShell.Result result = new ConfinedShell.Result(false, "");
        for (Iterator<String> passes = PASSES.iterator();
                passes.hasNext() && !result.succeeded(); ) {
            result =
                    shell.run(
                            tools.program("opt"),
                            words(
                                    "-passes=%s -vectorize-loops=false -vectorize-slp=false -f -o - input0"
                                            .formatted(passes.next())));
            if (result.succeeded()) {
                Files.copy(shell.output(), input(1), StandardCopyOption.REPLACE_EXISTING);
                result =
                        shell.run(
                                tools.translator(),
                                words(
                                        "--preserve-ocl-kernel-arg-type-metadata-through-string -o - input1"));
            }
        }
        return outcome(result);
    }

    /**
     * Makes all functions but kernels internal, and declares which integers are native: otherwise
     * the optimiser narrows some to widths such as two bits.
     */
    private void prepareForOptimiser(Path target) throws IOException {
        try (BufferedReader in = Files.newBufferedReader(shell.output(), ISO_8859_1);
                Writer out = Files.newBufferedWriter(target, ISO_8859_1)) {
            for (String line; (line = in.readLine()) != null; ) {
                if (line.startsWith("target datalayout")) {
                    line = line.replaceFirst("\"$", "-n8:16:32\"");
                } else if (line.startsWith("define ")) {
                    line = FUNCTION.matcher(line).replaceFirst("define internal spir_func ");
                }
                out.append(line).append('\n');
            }
        }
    }

    private Build outcome(ConfinedShell.Result result) throws IOException {
        if (!result.succeeded()) {
            return Build.failed(result.log());
        }
        return Files.size(shell.output()) > MAX_RESULT
                ? Build.failed(
                        "error: the program is larger than %d MiB\n".formatted(MAX_RESULT >> 20))
                : Build.of(result.log(), Files.readAllBytes(shell.output()));
    }

    private Build cached(String action, List<byte[]> inputs, Steps steps) {
        List<byte[]> all = new ArrayList<>(inputs);
        all.add((identity + " " + action).getBytes(UTF_8));
        String key = BuildCache.key(all);
        Build build = cache.find(key);
        if (build == null) {
            build = run(steps);
            if (!build.hasFailed()) {
                cache.keep(key, build);
            }
        }
        return build;
    }

    private synchronized Build run(Steps steps) {
        try {
            int number = 0;
            while (Files.deleteIfExists(input(number))) {
                number++;
            }
            return steps.run();
        } catch (IOException e) {
            return Build.failed("error: the host cannot compile: %s\n".formatted(e.getMessage()));
        }
    }

    private static List<String> words(String line) {
        return new ArrayList<>(List.of(line.split(" ")));
    }

    @Override
    public void close() {
        shell.close();
    }
}
