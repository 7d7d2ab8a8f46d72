package io.queztl.base.process;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import java.io.File;
import java.io.IOException;
import java.net.MalformedURLException;
import java.net.URI;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The jars and class folders that hold Queztl and its dependencies, among those of a program that
 * uses Queztl. Each is identified by one of its classes, because file names and {@code
 * java.class.path} tell nothing under build tools, or when jars have been merged.
 *
 * @param runner what the process of a VM needs
 * @param daemon what the command line and the daemon need in addition, as far as it is present
 * @param hotspot the jar for the boot class path; null if the program lacks it
 */
record OwnJars(List<Path> runner, List<Path> daemon, @Nullable Path hotspot) {
    private static final List<String> RUNNER =
            List.of(
                    "io.queztl.runner.RunnerMain",
                    "io.queztl.guests.stock.StockGuest",
                    "io.queztl.store.vm.VmStore",
                    "io.queztl.api.spec.VmSpec",
                    "io.queztl.base.ErrorCode",
                    "io.queztl.vmm.config.VmConfig",
                    "io.queztl.devices.net.MacAddress",
                    "io.queztl.images.disk.DiskImage",
                    "io.queztl.emulator.SoftwareAccelerator",
                    "io.queztl.kvm.KvmVcpu",
                    "io.queztl.gpu.Simulator",
                    "io.queztl.dsm.NodePlan",
                    "io.queztl.machine.cpu.Accelerator",
                    "io.queztl.linux.LinuxException",
                    "io.queztl.stock.StockFiles",
                    "org.jspecify.annotations.Nullable",
                    "tools.jackson.core.JsonParser",
                    "org.apache.commons.compress.archivers.ArchiveEntry",
                    "org.apache.commons.codec.Encoder",
                    "org.apache.commons.io.IOUtils",
                    "org.apache.commons.lang3.StringUtils",
                    "org.tukaani.xz.XZ",
                    "io.airlift.compress.v3.Decompressor");

    private static final List<String> DAEMON =
            List.of(
                    "io.queztl.node.Launcher",
                    "io.queztl.cli.Main",
                    "io.queztl.docker.DockerService",
                    "io.queztl.daemon.Daemon",
                    "io.queztl.cluster.state.ClusterState",
                    "org.apache.ratis.server.RaftServer",
                    "picocli.CommandLine",
                    "org.eclipse.jetty.http.HttpFields",
                    "org.eclipse.jetty.io.EndPoint",
                    "org.eclipse.jetty.server.Server",
                    "org.eclipse.jetty.unixdomain.server.UnixDomainServerConnector",
                    "org.eclipse.jetty.util.Callback",
                    "org.eclipse.jetty.websocket.api.Session",
                    "org.eclipse.jetty.websocket.common.WebSocketSession",
                    "org.eclipse.jetty.websocket.core.CoreSession",
                    "org.eclipse.jetty.websocket.core.server.Handshaker",
                    "org.eclipse.jetty.websocket.server.ServerWebSocketContainer",
                    "io.prometheus.metrics.config.PrometheusProperties",
                    "io.prometheus.metrics.expositionformats.PrometheusTextFormatWriter",
                    "io.prometheus.metrics.model.snapshots.MetricSnapshot",
                    "org.apache.sshd.server.SshServer",
                    "org.slf4j.Logger");

    /** The one jar without a class. */
    private static final String TRANSLATIONS = "queztl-stock/translations/SOURCES.txt";

    private static final String HOTSPOT = "jdk.test.whitebox.WhiteBox";

    /** Searches this program. */
    static OwnJars find() throws IOException {
        // The class loader does not see modules that nothing requires, such as the hotspot jar.
        try (URLClassLoader all =
                new URLClassLoader(modulePath(), OwnJars.class.getClassLoader())) {
            return find(all);
        }
    }

    /** Searches a class loader. */
    static OwnJars find(ClassLoader loader) {
        List<Path> runner = new ArrayList<>(locations(loader, RUNNER));
        if (holder(loader, TRANSLATIONS) instanceof Path jar && !runner.contains(jar)) {
            runner.add(jar);
        }
        List<Path> daemon = new ArrayList<>(locations(loader, DAEMON));
        daemon.removeAll(runner);
        return new OwnJars(List.copyOf(runner), List.copyOf(daemon), location(loader, HOTSPOT));
    }

    private static URL[] modulePath() throws MalformedURLException {
        List<URL> urls = new ArrayList<>();
        for (String entry : System.getProperty("jdk.module.path", "").split(File.pathSeparator)) {
            File[] jars = new File(entry).listFiles((folder, name) -> name.endsWith(".jar"));
            for (File jar : jars == null ? new File[] {new File(entry)} : jars) {
                if (jar.isFile()) {
                    urls.add(jar.toURI().toURL());
                }
            }
        }
        return urls.toArray(URL[]::new);
    }

    private static List<Path> locations(ClassLoader loader, List<String> classes) {
        Set<Path> found = new LinkedHashSet<>();
        for (String name : classes) {
            Path location = location(loader, name);
            if (location != null) {
                found.add(location);
            }
        }
        return List.copyOf(found);
    }

    /** The jar or folder that holds a class; null if none does. */
    private static @Nullable Path location(ClassLoader loader, String className) {
        return holder(loader, className.replace('.', '/') + ".class");
    }

    private static @Nullable Path holder(ClassLoader loader, String resource) {
        URL url = loader.getResource(resource);
        if (url == null) {
            return null;
        }
        String text = url.toString();
        int entry = text.indexOf("!/");
        if (text.startsWith("file:")) {
            return Path.of(URI.create(text.substring(0, text.length() - resource.length())));
        }
        if (text.startsWith("jar:file:") && entry == text.lastIndexOf("!/")) {
            return Path.of(URI.create(text.substring("jar:".length(), entry)));
        }
        throw new CommandException(
                ErrorCode.HOST_FAILURE,
                "cannot start a JVM from %s; put Queztl's jars on the class path as plain files."
                        .formatted(url));
    }
}
