package io.queztl.bench;

import java.util.List;

/**
 * A program that runs once in a new guest. Its commands are a function in the resource {@code
 * large/items}.
 *
 * @param name letters, digits and dashes
 * @param cpus the guest's vCPUs
 * @param summary what it does
 */
record LargeItem(String name, int cpus, String summary) {
    /** All items, in the order in which they run. */
    static final List<LargeItem> ALL =
            List.of(
                    new LargeItem("javac", 1, "javac compiles the handlers of java.util.logging"),
                    new LargeItem("java", 1, "the H2 database runs an SQL script on the JVM"),
                    new LargeItem("node", 1, "the TypeScript compiler runs on Node.js"),
                    new LargeItem("gcc", 1, "gcc -O2 compiles an image library"),
                    new LargeItem(
                            "cxx", 1, "g++ builds a program that uses the standard containers"),
                    new LargeItem("go", 1, "go builds gofmt"),
                    new LargeItem("python", 1, "Python documents, parses and tokenizes modules"),
                    new LargeItem("postgres", 1, "PostgreSQL: initdb, start, pgbench, stop"),
                    new LargeItem("nginx", 1, "nginx serves, proxies and compresses files for ab"),
                    new LargeItem("git", 1, "git adds, commits, searches and clones sources"),
                    new LargeItem("make", 2, "make -j2 builds 14 C files on two vCPUs"),
                    new LargeItem("tlb-2000", 1, "writes to 2,000 pages in turn"),
                    new LargeItem("tlb-8000", 1, "as many writes to 8,000 pages"),
                    new LargeItem("tlb-switch-1", 1, "two processes take turns, with a page each"),
                    new LargeItem("tlb-switch-200", 1, "the same with 200 pages each"));

    /** Returns the items that the options ask for; a soak repeats real programs only. */
    static List<LargeItem> selected(Options options) {
        return ALL.stream()
                .filter(i -> options.large() && options.only().matcher(i.name()).find())
                .filter(i -> options.soakMinutes() == 0 || i.isProgram())
                .toList();
    }

    /** Whether it is a real program, and so counts for the means. */
    boolean isProgram() {
        return !name.startsWith("tlb-");
    }
}
