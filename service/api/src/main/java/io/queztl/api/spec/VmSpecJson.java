package io.queztl.api.spec;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import io.queztl.base.json.Json;
import io.queztl.base.json.RecordJson;
import io.queztl.base.json.RecordSchemas;
import io.queztl.devices.net.MacAddress;
import io.queztl.devices.net.user.UserNetworkOptions;
import io.queztl.vmm.config.DiskConfig;
import io.queztl.vmm.config.DisplayConfig;
import io.queztl.vmm.config.FileFailure;
import io.queztl.vmm.config.GpuConfig;
import io.queztl.vmm.config.Limits;
import io.queztl.vmm.config.ShareConfig;
import io.queztl.vmm.config.VmConfig;
import io.queztl.vmm.config.VmException;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * A {@link VmSpec} as JSON: its components as {@link RecordJson} writes them, and a {@code
 * version}. Descriptions of this version must stay readable; a change of their meaning, or of a
 * component's values, needs a new version with its own reader. Unknown keys are refused, because a
 * VM without a requested feature is worse than none.
 *
 * <p>The {@link Home} locates the named volumes.
 */
public final class VmSpecJson {
    private static final long VERSION = 1;

    private static final String VERSION_NAME = "version";

    private static final String DEVICES = "devices";
    private static final int MAX_BYTES = 16 << 20;

    /** The types in a description that are written as strings. */
    public static final Map<Class<?>, RecordJson.Text<?>> TEXTS =
            Map.of(
                    Path.class,
                    new RecordJson.Text<>(Path::toString, Path::of),
                    MacAddress.class,
                    new RecordJson.Text<>(MacAddress::toString, MacAddress::parse),
                    InetSocketAddress.class,
                    new RecordJson.Text<>(VmSpecJson::written, VmSpecJson::address));

    private static final UserNetworkOptions NETWORK = UserNetworkOptions.DEFAULT;

    /** The defaults of absent keys, other than null, false and empty. */
    private static final Map<String, Object> DEFAULTS =
            Map.ofEntries(
                    Map.entry(
                            "VmSpec.guest",
                            new Guest.Stock(null, new Guest.Linux(null, false, false, false))),
                    Map.entry("VmSpec.cpus", 1),
                    Map.entry("VmSpec.memoryBytes", VmConfig.DEFAULT_MEMORY),
                    Map.entry("VmSpec.cpuModel", VmConfig.DEFAULT_CPU_MODEL),
                    Map.entry("VmSpec.accelerator", AcceleratorChoice.DEFAULT),
                    Map.entry("DebugOptions.check", DebugOptions.Check.NONE),
                    Map.entry("Counters.dumpFolder", Path.of("queztl-regions")),
                    Map.entry("Image.pull", Guest.Pull.MISSING),
                    Map.entry("Distro.pull", Guest.Pull.MISSING),
                    Map.entry("VmSpec.limits", Limits.NONE),
                    Map.entry("VmSpec.maximum", VmSpec.Maximum.NONE),
                    Map.entry("Maximum.cpus", 0),
                    Map.entry("Maximum.memoryBytes", 0L),
                    Map.entry("Elastic.diskBytes", 0L),
                    Map.entry("Limits.cpuPercent", 0L),
                    Map.entry("Limits.diskBytes", 0L),
                    Map.entry("Limits.diskOperations", 0L),
                    Map.entry("Limits.netBytes", 0L),
                    Map.entry("Limits.cpuShares", 0L),
                    Map.entry("DiskConfig.serial", ""),
                    Map.entry("ShareConfig.user", 0),
                    Map.entry("ShareConfig.group", 0),
                    Map.entry("DisplayConfig.viewer", DisplayConfig.Viewer.NONE),
                    Map.entry("DisplayConfig.width", DisplayConfig.DEFAULT_WIDTH),
                    Map.entry("DisplayConfig.height", DisplayConfig.DEFAULT_HEIGHT),
                    Map.entry("GpuConfig.backend", GpuConfig.Backend.SIMULATOR),
                    Map.entry("GpuConfig.memoryBytes", GpuConfig.DEFAULT_MEMORY),
                    Map.entry("GpuConfig.timePercent", 100),
                    Map.entry("NetConfig.mtu", 0),
                    Map.entry("TapLink.name", ""),
                    Map.entry("TapLink.queues", 1),
                    Map.entry("UserNetworkOptions.subnet", NETWORK.subnet()),
                    Map.entry("UserNetworkOptions.hostname", NETWORK.hostname()),
                    Map.entry("UserNetworkOptions.mtu", NETWORK.mtu()),
                    Map.entry("UserNetworkOptions.ipv6", NETWORK.ipv6()));

    private static final RecordJson JSON = new RecordJson(TEXTS, DEFAULTS, true);

    private VmSpecJson() {}

    /**
     * Returns the JSON Schemas of a description and its parts, by name.
     *
     * @param more the schemas of further optional members
     */
    public static Map<String, Object> schemas(String name, Map<String, ?> more) {
        RecordSchemas schemas = new RecordSchemas(JSON, "Spec");
        Map<String, Object> members = new LinkedHashMap<>(more);
        members.put(VERSION_NAME, Map.of("type", "integer", "enum", List.of(VERSION)));
        schemas.define(name, VmSpec.class, members, required -> required.add(VERSION_NAME));
        for (Class<?> device : List.of(DiskConfig.class, ShareConfig.class)) {
            schemas.define(
                    schemas.name(device),
                    device,
                    Map.of("volume", Map.of("type", "string")),
                    required -> required.removeAll(List.of("location", "folder")));
        }
        return schemas.all();
    }

    /**
     * Returns the text: one line of ASCII, so that bytes of the host that are not UTF-8 survive.
     */
    public static String write(VmSpec spec, Home home) {
        return text(members(spec, home));
    }

    /** Returns the members of a description as such a text. */
    public static String text(Map<String, @Nullable Object> members) {
        StringBuilder text = new StringBuilder();
        for (char c : Json.write(members).toCharArray()) {
            text.append(c < 0x7f ? String.valueOf(c) : "\\u%04x".formatted((int) c));
        }
        return text.toString();
    }

    /** Returns the members of the JSON object. */
    public static Map<String, @Nullable Object> members(VmSpec spec, Home home) {
        Map<String, @Nullable Object> members = new LinkedHashMap<>();
        members.put(VERSION_NAME, VERSION);
        members.putAll(JSON.write(spec));
        members.computeIfPresent(DEVICES, (name, devices) -> VolumeNames.added(devices, home));
        return members;
    }

    /**
     * Reads a description from a file.
     *
     * @throws CommandException if it cannot be read or describes no valid VM
     */
    public static VmSpec read(Path file, Home home) {
        return read(parse(file), file.toString(), home);
    }

    /**
     * Returns the members of the JSON object in a file.
     *
     * @throws CommandException if the file cannot be read or holds no JSON object
     */
    public static Map<?, ?> parse(Path file) {
        try (InputStream in = Files.newInputStream(file)) {
            byte[] bytes = in.readNBytes(MAX_BYTES + 1);
            if (bytes.length > MAX_BYTES) {
                throw new CommandException(
                        ErrorCode.INVALID_ARGUMENT,
                        "%s is not a valid VM description: it has more than 16 MiB."
                                .formatted(file));
            }
            return parse(UserText.decode(bytes), file.toString());
        } catch (UserText.EncodingException e) {
            throw wrong(file.toString(), "it is " + e.getMessage());
        } catch (IOException e) {
            throw new CommandException(
                    ErrorCode.INVALID_ARGUMENT,
                    FileFailure.message("%s cannot be read".formatted(file), e),
                    e);
        }
    }

    /**
     * Reads a description from a text.
     *
     * @param source what error messages call the text
     * @throws CommandException if it describes no valid VM
     */
    public static VmSpec read(String text, String source, Home home) {
        return read(parse(text, source), source, home);
    }

    /** Like {@link #parse(Path)}, for a text that messages call {@code source}. */
    public static Map<?, ?> parse(String text, String source) {
        Object json;
        try {
            json = Json.parse(text);
        } catch (Json.SyntaxException e) {
            throw wrong(source, "invalid JSON: " + e.getMessage());
        }
        if (!(json instanceof Map<?, ?> members)) {
            throw wrong(source, "it must be a JSON object");
        }
        return members;
    }

    /**
     * Reads the members of a parsed JSON object.
     *
     * @param source what error messages call the object
     * @throws CommandException if they are not a valid VM description
     */
    public static VmSpec read(Map<?, ?> members, String source, Home home) {
        Map<?, ?> components = components(members, source, home);
        try {
            return JSON.read(VmSpec.class, components);
        } catch (RecordJson.ShapeException
                | IllegalArgumentException
                | VmException
                | CommandException e) {
            throw wrong(source, String.valueOf(e.getMessage()));
        }
    }

    /** Returns all members but the version, which is checked first: the rest depends on it. */
    private static Map<?, ?> components(Map<?, ?> members, String source, Home home) {
        Object version = members.get(VERSION_NAME);
        if (version instanceof Long number && number > VERSION) {
            throw wrong(
                    source,
                    "it has version %d, and this Queztl reads version %d; use a newer one"
                            .formatted(number, VERSION));
        }
        if (!Objects.equals(version, VERSION)) {
            throw wrong(source, "'%s' must be %d".formatted(VERSION_NAME, VERSION));
        }
        Map<Object, Object> components = new LinkedHashMap<>(members);
        components.remove(VERSION_NAME);
        components.computeIfPresent(
                DEVICES, (name, devices) -> VolumeNames.resolved(devices, home));
        return components;
    }

    /** Returns the error for an invalid description. */
    public static CommandException wrong(String source, String reason) {
        return new CommandException(
                ErrorCode.INVALID_ARGUMENT,
                "%s is not a valid VM description: %s%s"
                        .formatted(source, reason, reason.endsWith(".") ? "" : "."));
    }

    private static String written(InetSocketAddress address) {
        String host = address.getAddress().getHostAddress();
        return (host.indexOf(':') < 0 ? host : "[" + host + "]") + ":" + address.getPort();
    }

    private static InetSocketAddress address(String text) {
        int colon = text.lastIndexOf(':');
        if (colon < 1) {
            throw new IllegalArgumentException(text);
        }
        String host = text.substring(0, colon).replaceFirst("^\\[(.*)]$", "$1");
        return new InetSocketAddress(
                InetAddress.ofLiteral(host), Integer.parseInt(text.substring(colon + 1)));
    }
}
