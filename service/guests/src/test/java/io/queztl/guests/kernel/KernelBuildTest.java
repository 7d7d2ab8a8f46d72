package io.queztl.guests.kernel;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.base.CommandException;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.Home;
import io.queztl.guests.offline.Export;
import io.queztl.guests.stock.AptSources;
import io.queztl.guests.stock.DebRepository;
import io.queztl.guests.stock.StockModules;
import io.queztl.testkit.Prerequisites;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;
import org.apache.commons.compress.archivers.tar.TarArchiveEntry;
import org.apache.commons.compress.archivers.tar.TarArchiveOutputStream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Builds of a source with two files and a makefile that does what is looked at of Linux's. */
class KernelBuildTest {
    private static final Map<String, String> SOURCE =
            Map.of(
                    "Kconfig",
                    "",
                    "mm/one.c",
                    "one",
                    "mm/Makefile",
                    "obj-$(CONFIG_SWAP) += \\\n one.o\n",
                    "net/two.c",
                    "two",
                    "Makefile",
                    """
                    FILES := $(O)/mm/one.o $(O)/net/two.o
                    allnoconfig:
                    	grep -v 'CONFIG_.*UNKNOWN' $(KCONFIG_ALLCONFIG) >$(O)/.config || true
                    bzImage: $(FILES)
                    	mkdir -p $(O)/arch/x86/boot $(O)/include/config
                    	touch $(O)/mm/built-in.a $(O)/System.map
                    	printf 'kernel/a/virtio_%s.ko\\n' pci rng >$(O)/modules.builtin
                    	echo 9.9-queztl >$(O)/include/config/kernel.release
                    	(cat $(FILES); env | grep ^KBUILD_ | sort) >$(O)/vmlinux
                    	cp $(O)/vmlinux $(O)/arch/x86/boot/bzImage
                    $(O)/%.o: %.c
                    	@echo '  CC      $*.o'
                    	@if [ -f trouble ]; then cat trouble >&2; exit 1; fi
                    	mkdir -p $(@D) && cp $< $@
                    """);

    @TempDir private Path folder = Path.of("");

    private final List<String> progress = new ArrayList<>();
    private final Map<String, String> environment = new HashMap<>();
    private Path tools = Path.of("");

    @BeforeEach
    void makeTools() throws IOException {
        Prerequisites.require(
                Files.isExecutable(Path.of("/usr/bin/make")), "there is no /usr/bin/make");
        tools = Files.createDirectories(folder.resolve("tools"));
        for (String name : List.of("gcc", "flex", "bison", "bc")) {
            tool(name, "exit 0");
        }
        tool("size", "for file; do echo \"0 0 0 100 64 $file\"; done");
        environment.put("PATH", tools + ":/usr/bin:/bin");
    }

    private void tool(String name, String script) throws IOException {
        Path file = Files.writeString(tools.resolve(name), "#!/bin/sh\n" + script + "\n");
        assertThat(file.toFile().setExecutable(true)).isTrue();
    }

    private Path source(String name) throws IOException {
        Path top = folder.resolve(name);
        for (Map.Entry<String, String> file : SOURCE.entrySet()) {
            Path path = top.resolve(file.getKey());
            Files.createDirectories(path.resolveSibling("."));
            Files.writeString(path, file.getValue());
        }
        return top;
    }

    private KernelStore store() {
        return KernelStore.of(new Home(Map.of("XDG_DATA_HOME", folder.resolve("data").toString())));
    }

    private OwnKernel build(@Nullable Path source, @Nullable Path config, Fragment... fragments)
            throws IOException {
        progress.clear();
        KernelBuild.Request order =
                new KernelBuild.Request(null, Set.of(fragments), config, source, 1, false, false);
        CacheFolder cache = new CacheFolder(folder.resolve("cache"));
        return new KernelBuild(order, cache, store(), new Home(environment), progress::add).run();
    }

    private List<String> files(Path top) throws IOException {
        try (Stream<Path> all = Files.walk(top)) {
            return all.map(Path::toString).sorted().toList();
        }
    }

    @Test
    void sameSource_elsewhere_givesTheSameKernel() throws IOException {
        Path source = source("linux");
        List<String> before = files(source);
        OwnKernel kernel = build(source, null, Fragment.DEBUG);
        assertThat(files(source)).isEqualTo(before);
        assertThat(kernel.name()).isEqualTo("9.9-debug");
        assertThat(kernel.release()).isEqualTo("9.9-queztl");
        assertThat(kernel.kernel()).content().startsWith("onetwoKBUILD_BUILD_HOST=queztl\n");
        assertThat(kernel.config()).content().contains("CONFIG_VIRTIO_BLK=y", "CONFIG_KALLSYMS=y");
        assertThat(kernel.sizes()).content().contains("100  CONFIG_SWAP\n");
        assertThat(progress).contains("compiling mm", "compiling net");

        byte[] first = Files.readAllBytes(kernel.kernel());
        environment.put("KBUILD_BUILD_USER", "somebody");
        environment.put("MAKEFLAGS", "--dry-run");
        assertThat(build(source("other/place"), null, Fragment.DEBUG).kernel())
                .hasBinaryContent(first);
        assertThat(store().all()).hasSize(1);
    }

    @Test
    void driversOfTheKernel_areKnown() throws IOException {
        OwnKernel kernel = build(source("linux"), null);
        assertThat(StockModules.files(kernel.folder(), List.of(StockModules.ENTROPY))).isEmpty();
        assertThatThrownBy(() -> StockModules.files(kernel.folder(), List.of(StockModules.SHARE)))
                .isInstanceOf(CommandException.class)
                .hasMessageContaining("lacks the driver 9p");
    }

    @Test
    void buildThatWasEnded_goesOn() throws IOException {
        Path source = source("linux");
        Files.delete(source.resolve("net/two.c"));
        assertThatThrownBy(() -> build(source, null)).hasMessageContaining("No rule to make");
        assertThat(progress).contains("compiling mm");
        Files.writeString(source.resolve("net/two.c"), "again");
        assertThat(build(source, null).kernel()).content().startsWith("oneagain");
        assertThat(progress).doesNotContain("compiling mm").contains("compiling net");
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "as: can't write: No space left on device      | no space left in",
                "gcc: fatal error: Killed signal terminated program cc1 | --jobs 1",
                "mm/one.c:1:2: error: no such thing            | mm/one.c:1:2: error: no such"
                        + " thing",
                "mm/one.c:1:2: fatal error: a.h: No such file or directory | the file a.h is"
                        + " missing",
                "/bin/sh: 1: perl: not found                   | the program perl is missing",
                "*** The source tree is not clean, please run  | 'make mrproper'",
                "ld: undefined reference to x                  | linking failed",
            })
    void troubleOfTheCompiler_isOneSentence(String said, String told) throws IOException {
        Path source = source("linux");
        Files.writeString(source.resolve("trouble"), "something\n" + said + "\nand more\n");
        assertThatThrownBy(() -> build(source, null))
                .isInstanceOf(CommandException.class)
                .hasMessageStartingWith("cannot build the kernel: ")
                .hasMessageContaining(told)
                .hasMessageContaining("queztl.log")
                .message()
                .hasLineCount(1);
        assertThat(store().all()).isEmpty();
    }

    @Test
    void missingTools_areNamed_beforeAnythingIsMade() throws IOException {
        Files.delete(tools.resolve("flex"));
        tool("gcc", "exit 1"); // as it does without the file libelf.h
        environment.put("PATH", tools.toString());
        Files.createSymbolicLink(tools.resolve("make"), Path.of("/usr/bin/make"));
        assertThatThrownBy(() -> build(source("linux"), null))
                .isInstanceOf(CommandException.class)
                .hasMessageContaining("'apt-get install flex libelf-dev'");
        assertThat(progress).isEmpty();
    }

    @Test
    void optionsThatMakeNoGuest_areRefused_othersAreNamed() throws IOException {
        Path config = Files.writeString(folder.resolve("my.config"), "CONFIG_UNKNOWN=y\n");
        assertThatThrownBy(() -> build(source("linux"), config))
                .isInstanceOf(CommandException.class)
                .hasMessageContaining("lacks CONFIG_PRINTK");
        assertThat(build(source("linux"), config, Fragment.BASE).name()).isEqualTo("9.9-custom");
        assertThat(progress).anyMatch(line -> line.endsWith("does not have: CONFIG_UNKNOWN"));
    }

    @Test
    void folderWithoutLinux_isNoSource() {
        assertThatThrownBy(() -> build(folder, null))
                .isInstanceOf(CommandException.class)
                .hasMessageContaining("is not a Linux source tree");
    }

    @Test
    void chosenKernel_isTheStockOneAgain_whenItIsDeleted() throws IOException {
        KernelStore store = store();
        assertThat(store.find(null)).isNull();
        OwnKernel kernel = build(source("linux"), null);
        store.choose(kernel.name());
        assertThat(store.find(null)).isEqualTo(kernel);
        assertThat(store.find("stock")).isNull();
        assertThatThrownBy(() -> store.choose("none"))
                .hasMessageContaining("kernel 'none' not found");
        assertThatThrownBy(() -> store.choose("../x")).hasMessageContaining("not found");
        store.remove(kernel.name());
        assertThat(store.chosen()).isEqualTo(KernelStore.STOCK);
        assertThat(store.all()).isEmpty();
    }

    @Test
    void kernelCompiledElsewhere_isCopied_anythingElseIsRefused() throws IOException {
        Path kernel = Files.writeString(folder.resolve("vmlinux-1"), "\u007fELF and so on");
        OwnKernel added = store().add(kernel);
        assertThat(added.name()).isEqualTo("vmlinux-1");
        assertThat(added.kernel()).hasSameBinaryContentAs(kernel);
        assertThat(StockModules.files(added.folder(), List.of(StockModules.SHARE))).isEmpty();
        Path text = Files.writeString(folder.resolve("text"), "text");
        assertThatThrownBy(() -> store().add(text)).hasMessageContaining("is not a Linux kernel");
    }

    /** By the host's apt, from a repository in a folder. */
    @Test
    void sourceOfDebian_isFetchedOnce_andGoesWhenTheKernelIsMade() throws IOException {
        publishSource();
        OwnKernel kernel = build(null, null);
        assertThat(kernel.kernel()).content().startsWith("onetwo");
        assertThat(files(folder.resolve("cache"))).noneMatch(file -> file.endsWith("one.c"));
        assertThat(build(null, null)).isEqualTo(kernel);
        assertThat(progress).contains("9.9 is up to date").doesNotContain("compiling mm");
        assertThat(build(null, null, Fragment.TINY).name()).isEqualTo("9.9-tiny");
    }

    @Test
    void exportedSource_isBuiltWithoutADownload() throws IOException {
        publishSource();
        Path export = folder.resolve("export");
        environment.put("XDG_CACHE_HOME", folder.resolve("cache").toString());
        Home home = new Home(environment);
        new Export(CacheFolder.of(home), List.of(), _ -> {})
                .write(export, List.of(Export.Part.KERNEL_SOURCE));

        environment.remove(AptSources.VARIABLE);
        environment.put("QUEZTL_PACKAGE_MIRROR", "file:" + folder.resolve("nothing"));
        environment.put("QUEZTL_STOCK_DIR", export.toString());
        KernelBuild.Request order =
                new KernelBuild.Request(null, Set.of(), null, null, 1, false, false);
        OwnKernel kernel =
                new KernelBuild(order, CacheFolder.of(home), store(), home, _ -> {}).run();
        assertThat(kernel.kernel()).content().startsWith("onetwo");
    }

    private void publishSource() throws IOException {
        Prerequisites.require(
                Files.isExecutable(Path.of("/usr/bin/apt-get")),
                "there is no apt-get on this host");
        DebRepository packages = new DebRepository(folder);
        packages.publish("linux-source", "linux-source-9.9 (= 1.0)", ".xz", Map.of());
        packages.publish(
                "linux-source-9.9",
                "binutils, xz-utils",
                ".xz",
                Map.of("usr/src/linux-source-9.9.tar.xz", archive()));
        environment.put(AptSources.VARIABLE, packages.sources().toString());
    }

    /** A tar file, which is compressed as the package is written. */
    private static byte[] archive() throws IOException {
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        try (TarArchiveOutputStream tar = new TarArchiveOutputStream(bytes)) {
            for (String name : List.of("", "mm/", "net/")) {
                tar.putArchiveEntry(new TarArchiveEntry("linux-source-9.9/" + name));
                tar.closeArchiveEntry();
            }
            for (Map.Entry<String, String> file : SOURCE.entrySet()) {
                byte[] content = file.getValue().getBytes(StandardCharsets.UTF_8);
                TarArchiveEntry entry = new TarArchiveEntry("linux-source-9.9/" + file.getKey());
                entry.setSize(content.length);
                tar.putArchiveEntry(entry);
                tar.write(content);
                tar.closeArchiveEntry();
            }
        }
        return bytes.toByteArray();
    }
}
