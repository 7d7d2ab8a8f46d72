package io.queztl.docker.buildx;

import io.queztl.docker.build.BuildContext;
import io.queztl.docker.build.BuildSources;
import io.queztl.docker.copy.BuildTree;
import io.queztl.docker.dockerfile.IgnoreRules;
import io.queztl.docker.dockerfile.Instruction;
import io.queztl.docker.grpc.GrpcClient;
import io.queztl.docker.grpc.OutgoingCall;
import io.queztl.images.tree.Spool;
import java.io.IOException;
import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** A folder of the client, of which only the files that instructions name are fetched. */
final class ClientFolder implements BuildContext {
    private static final String METHOD = "moby.filesync.v1.FileSync/DiffCopy";

    private final GrpcClient session;
    private final String name;
    private final Spool spool;

    /** By the pattern that was asked for; the empty one is the whole folder. */
    private final Map<String, BuildTree> fetched = new HashMap<>();

    /** The patterns of its {@code .dockerignore}; null until they are needed. */
    private @Nullable List<String> ignored;

    /**
     * @param name by which the session knows it
     */
    ClientFolder(GrpcClient session, String name, Spool spool) {
        this.session = session;
        this.name = name;
        this.spool = spool;
    }

    /**
     * Parses a Dockerfile of this folder.
     *
     * @param context gets the rules of {@code FILE.dockerignore}, if that exists
     */
    List<Instruction> dockerfile(String file, ClientFolder context) throws IOException {
        BuildTree tree = fetch(List.of(file, file + BuildSources.IGNORE), List.of());
        String rules = BuildSources.text(tree, file + BuildSources.IGNORE);
        if (rules != null) {
            context.ignored = IgnoreRules.patterns(rules);
        }
        return BuildSources.dockerfile(tree, file);
    }

    @Override
    public BuildTree tree(String pattern) throws IOException {
        String path = String.join("/", IgnoreRules.names(pattern));
        BuildTree tree = fetched.getOrDefault("", fetched.get(path));
        if (tree == null) {
            tree = fetch(path.isEmpty() ? List.of() : List.of(path), ignored());
            fetched.put(path, tree);
        }
        return tree;
    }

    private List<String> ignored() throws IOException {
        if (ignored == null) {
            BuildTree tree = fetch(List.of(BuildSources.IGNORE), List.of());
            String rules = BuildSources.text(tree, BuildSources.IGNORE);
            ignored = rules == null ? List.of() : IgnoreRules.patterns(rules);
        }
        return ignored;
    }

    /**
     * @param paths with wildcards; the client follows links on them. None for all files
     */
    private BuildTree fetch(List<String> paths, List<String> excluded) throws IOException {
        List<Map.Entry<String, String>> metadata = new ArrayList<>();
        add(metadata, "dir-name", List.of(name));
        add(metadata, "followpaths", paths);
        add(metadata, "exclude-patterns", excluded);
        try (OutgoingCall call = session.call(METHOD, metadata)) {
            return new FileTransfer(call, spool).receive();
        }
    }

    /** Old clients cannot decode values, so they are encoded only where that is necessary. */
    private static void add(
            List<Map.Entry<String, String>> metadata, String key, List<String> values) {
        boolean plain = values.stream().allMatch(value -> value.matches("[!-~]*"));
        values.forEach(value ->
                metadata.add(
                        Map.entry(
                                key,
                                plain ? value : URLEncoder.encode(value, StandardCharsets.UTF_8))));
        if (!plain) {
            metadata.add(Map.entry(key + "-encoded", "1"));
        }
    }
}
