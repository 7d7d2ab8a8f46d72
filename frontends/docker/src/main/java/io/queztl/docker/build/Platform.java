package io.queztl.docker.build;

import io.queztl.base.json.JsonObject;
import io.queztl.docker.dockerfile.DockerfileException;
import io.queztl.docker.http.DockerException;
import java.util.LinkedHashMap;
import java.util.Locale;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * What an image is for, in the normal form of containerd's platform specifiers.
 *
 * @param variant empty for the usual one of amd64 and arm64
 */
public record Platform(String architecture, String variant) {
    /** That of guests. */
    public static final Platform NATIVE = new Platform("amd64", "");

    private static final Pattern FORM =
            Pattern.compile(
                    "(?:linux/)?(amd64|x86[_-]64|i?386|arm(?:64|hf|el)?|aarch64|ppc64(?:le)?|s390x|riscv64|loong64|mips(?:64)?(?:le)?)(?:/v?([0-9][0-9.]{0,3}))?");

    /** Reads a value of {@code --platform}. */
    public static Platform parse(String text) throws DockerException {
        String lower = text.strip().toLowerCase(Locale.ROOT);
        Matcher found = FORM.matcher(lower.equals("linux") ? "amd64" : lower);
        if (!found.matches()) {
            throw DockerException.invalid(
                    "--platform: '%s' is not supported; name one of Linux, such as linux/amd64 or linux/arm64."
                            .formatted(DockerfileException.shown(text)));
        }
        return of(found.group(1), found.group(2) == null ? "" : "v" + found.group(2));
    }

    /** That of an image's configuration. */
    static Platform of(JsonObject document) {
        return of(document.text("architecture"), document.text("variant"));
    }

    private static Platform of(String architecture, String variant) {
        return switch (architecture) {
            case "", "amd64", "x86_64", "x86-64" ->
                    new Platform("amd64", variant.equals("v1") ? "" : variant);
            case "arm64", "aarch64" -> new Platform("arm64", variant.equals("v8") ? "" : variant);
            case "arm", "armhf" -> new Platform("arm", variant.isEmpty() ? "v7" : variant);
            case "armel" -> new Platform("arm", "v6");
            case "i386" -> new Platform("386", "");
            default -> new Platform(architecture, variant);
        };
    }

    /** Whether guests run its programs. */
    boolean isNative() {
        return architecture.equals(NATIVE.architecture) && variant.matches("|v2|v3");
    }

    /** Whether the programs of an image run on it. */
    boolean accepts(Platform image) {
        return isNative()
                ? image.isNative()
                : architecture.equals(image.architecture) && variant.compareTo(image.variant) >= 0;
    }

    /** Its members in a configuration or an index. */
    public Map<String, Object> members() {
        Map<String, Object> members = new LinkedHashMap<>();
        members.put("architecture", architecture);
        members.put("os", "linux");
        if (!variant.isEmpty()) {
            members.put("variant", variant);
        }
        return members;
    }

    @Override
    public String toString() {
        return "linux/" + architecture + (variant.isEmpty() ? "" : "/" + variant);
    }
}
