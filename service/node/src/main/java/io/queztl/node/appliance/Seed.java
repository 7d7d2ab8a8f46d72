package io.queztl.node.appliance;

import io.queztl.api.access.TokenInfo;
import io.queztl.api.spec.UserText;
import io.queztl.base.CommandException;
import io.queztl.base.Secret;
import io.queztl.linux.Reasons;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The settings that an appliance reads from a volume; see docs/formats/appliance.md. Errors appear
 * on its screen, so they quote no value.
 */
public final class Seed {
    /** The seed of a machine that has none. */
    public static final Seed EMPTY = new Seed("");

    private static final int MAX_BYTES = 1 << 16;

    private final String source;
    private final Map<SeedKey, List<String>> values = new EnumMap<>(SeedKey.class);
    private final Map<SeedKey, Integer> lines = new EnumMap<>(SeedKey.class);

    private Seed(String source) {
        this.source = source;
    }

    /**
     * Reads a file, with any line ends.
     *
     * @throws CommandException if it cannot be read, or with the line that is wrong
     */
    public static Seed read(Path file) {
        String text;
        try (InputStream in = Files.newInputStream(file)) {
            byte[] bytes = in.readNBytes(MAX_BYTES + 1);
            if (bytes.length > MAX_BYTES) {
                throw new IOException("it has more than 64 KiB");
            }
            text = UserText.decode(bytes);
        } catch (IOException e) {
            throw CommandException.usage(
                    "cannot read the seed %s: %s."
                            .formatted(file, Files.exists(file) ? Reasons.of(e) : "no such file"));
        } catch (UserText.EncodingException e) {
            throw CommandException.usage("the seed %s is %s.".formatted(file, e.getMessage()));
        }
        Seed seed = new Seed(file.toString());
        int number = 0;
        for (String line : text.replaceAll("\\h+", " ").lines().toList()) {
            seed.add(++number, line.replaceFirst("(?s)(^| )#.*", "").strip());
        }
        seed.finish();
        return seed;
    }

    private void add(int number, String line) {
        if (line.isEmpty()) {
            return;
        }
        String[] parts = line.split(" ?= ?", 2);
        if (parts.length < 2 || !parts[0].matches("[\\w-]{1,20}")) {
            throw wrong(number, "expected 'KEY = VALUE', or a comment after '#'");
        }
        SeedKey key =
                Stream.of(SeedKey.values())
                        .filter(each -> each.toString().equalsIgnoreCase(parts[0]))
                        .findAny()
                        .orElseThrow(() ->
                                wrong(
                                        number,
                                        "unknown key '%s'; expected one of %s"
                                                .formatted(parts[0], List.of(SeedKey.values()))));
        if (lines.putIfAbsent(key, number) instanceof Integer first
                && !key.isList()
                && key != SeedKey.SSH_KEY) {
            throw wrong(number, "'%s' is in line %d already; keep one".formatted(key, first));
        }
        String text = parts[1].replaceFirst("^([\"'])(.*)\\1$", "$2");
        for (String value : key.isList() ? List.of(text.split("[, ]+", -1)) : List.of(text)) {
            if (!key.accepts(value)) {
                throw wrong(number, "invalid '%s'; expected %s".formatted(key, key.expected));
            }
            // A key's comment may be in any encoding.
            values.computeIfAbsent(key, _ -> new ArrayList<>())
                    .add(
                            key == SeedKey.SSH_KEY
                                    ? value.replaceFirst("(?s)^(\\S+ \\S+).*", "$1")
                                    : value);
        }
    }

    private void finish() {
        // A stick that was pulled too early has an empty file, which must not replace the stored
        // seed.
        if (values.isEmpty()) {
            throw wrong(
                    1, "the seed has no settings; to go back to the defaults, write 'version = 1'");
        }
        require(SeedKey.GATEWAY, SeedKey.ADDRESS);
        require(SeedKey.CLUSTER_PEERS, SeedKey.CLUSTER_SECRET);
        require(SeedKey.CLUSTER_SECRET, SeedKey.CLUSTER_PEERS);
        require(SeedKey.CEPH_MONITORS, SeedKey.CEPH_KEY);
        require(SeedKey.CEPH_KEY, SeedKey.CEPH_MONITORS);
        require(SeedKey.CEPH_USER, SeedKey.CEPH_KEY);
        if (get(SeedKey.CLUSTER_TOKEN) == null) {
            require(SeedKey.CLUSTER_ADDRESS, SeedKey.CLUSTER_PEERS);
        }
        exclude(SeedKey.CLUSTER_TOKEN, SeedKey.CLUSTER_PEERS);
        exclude(SeedKey.ADMIN_TOKEN_SHA256, SeedKey.ADMIN_TOKEN);
        if (values.remove(SeedKey.ADMIN_TOKEN) instanceof List<String> token) {
            values.put(
                    SeedKey.ADMIN_TOKEN_SHA256,
                    List.of(TokenInfo.hash(Secret.of(token.getFirst()))));
        }
        values.put(SeedKey.VERSION, List.of("1"));
    }

    private void require(SeedKey key, SeedKey other) {
        if (lines.get(key) instanceof Integer number && !lines.containsKey(other)) {
            throw wrong(number, "'%s' needs '%s'; add that".formatted(key, other));
        }
    }

    private void exclude(SeedKey key, SeedKey other) {
        if (lines.get(key) instanceof Integer number && lines.containsKey(other)) {
            throw wrong(number, "'%s' excludes '%s'; keep one".formatted(key, other));
        }
    }

    private CommandException wrong(int number, String problem) {
        return CommandException.usage("%s, line %d: %s.".formatted(source, number, problem));
    }

    /** Returns the values of a key. */
    public List<String> all(SeedKey key) {
        return List.copyOf(values.getOrDefault(key, List.of()));
    }

    /** Returns the first value of a key, or null. */
    public @Nullable String get(SeedKey key) {
        return all(key).stream().findFirst().orElse(null);
    }

    /** Returns the value of a key that is a secret, or null. */
    @Nullable Secret secret(SeedKey key) {
        return get(key) instanceof String text ? Secret.of(text) : null;
    }

    /** Returns the stored form: a line of ASCII for each value, and the token only as its hash. */
    public String text() {
        StringBuilder text = new StringBuilder();
        values.forEach((key, all) ->
                all.forEach(value -> text.append(key).append(" = ").append(value).append('\n')));
        return text.toString();
    }
}
