package io.queztl.e2e.support;

import io.queztl.testkit.Prerequisites;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/**
 * A user without privileges who has unpacked the package. If the tests run as root, that is the
 * user "nobody"; otherwise it is their own.
 */
public final class OrdinaryUser {
    private static final String NOBODY = "65534";

    private OrdinaryUser() {}

    /** Copies the package into a folder, and gives that to the user, with all that is in it. */
    public static OwnFolders in(Path folder) throws Exception {
        // The checkout may be out of the user's reach.
        Path copy = folder.resolve("package");
        Tool.run(
                "cp",
                "-a",
                Launcher.ofPackage().script().resolveSibling("").toString(),
                copy.toString());
        Launcher unpacked = new Launcher(copy.resolve("queztl"), "off");
        List<String> launcher = new ArrayList<>();
        if ((int) Files.getAttribute(folder, "unix:uid") == 0) {
            Prerequisites.require(
                    Files.exists(Tool.find("setpriv")), "setpriv (util-linux) is not installed");
            Tool.run("chown", "-R", NOBODY + ":" + NOBODY, folder.toString());
            launcher.addAll(
                    List.of("setpriv", "--reuid=" + NOBODY, "--regid=" + NOBODY, "--clear-groups"));
        }
        launcher.addAll(
                List.of(
                        "/usr/bin/env",
                        "--chdir=" + folder,
                        "HOME=" + folder,
                        "XDG_CACHE_HOME=" + folder.resolve("cache")));
        launcher.addAll(unpacked.command(List.of()));
        return new OwnFolders(folder, launcher);
    }
}
