package io.queztl.e2e.engine;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.HexFormat;
import java.util.List;

/** The image that both engines load: busybox, a second user, and some files to change. */
final class BaseImage {
    private static final String CONFIG =
            """
            {"os":"linux","architecture":"amd64","config":{"Env":["PATH=/bin","IMAGE=base"],"Cmd":["/bin/sh"]},
            "history":[{"created_by":"test"}],"rootfs":{"type":"layers","diff_ids":["sha256:%s"]}}\
            """;

    private BaseImage() {}

    /** Returns it as {@code docker save} writes it. */
    static byte[] archive(String name) throws IOException, NoSuchAlgorithmException {
        Archive files = new Archive();
        for (String folder : List.of("bin/", "etc/", "www/", "root/")) {
            files.add(folder, 0755, 0, "");
        }
        files.add("tmp/", 01777, 0, "")
                .add("bin/busybox", 0755, 0, Files.readAllBytes(Path.of("/bin/busybox")))
                .link("bin/sh", "busybox")
                .link("bin/sleep", "busybox")
                .add(
                        "etc/passwd",
                        0644,
                        0,
                        "root:x:0:0::/root:/bin/sh\napp:x:1000:1000::/data:/bin/sh\n")
                .add("etc/group", 0644, 0, "root:x:0:\nstaff:x:50:\napp:x:1000:\nusers:x:100:app\n")
                .add("www/index.html", 0644, 0, "page");
        for (String folder : List.of("data/", "vol/")) {
            files.add(folder, 0775, 1000, "").add(folder + "seed", 0644, 1000, "seed");
        }
        byte[] layer = files.finish();
        String config =
                CONFIG.formatted(
                        HexFormat.of()
                                .formatHex(MessageDigest.getInstance("SHA-256").digest(layer)));
        String manifest =
                "[{\"Config\":\"config.json\",\"RepoTags\":[\"%s\"],\"Layers\":[\"layer.tar\"]}]"
                        .formatted(name);
        return new Archive()
                .add("layer.tar", 0644, 0, layer)
                .add("config.json", 0644, 0, config)
                .add("manifest.json", 0644, 0, manifest)
                .finish();
    }
}
