package io.queztl.e2e.shares;

import java.util.List;
import java.util.Random;
import java.util.function.Supplier;

/** Random lines of {@code file-operations} that need no other step before or after them. */
final class SingleSteps {
    private static final List<String> OPERATIONS =
            List.of(
                    "cd mkdir mkdir rmdir list move rename link unlink unlink write append chmod label read read keep read-kept write-kept pages pages pages umask"
                            .split(" "));

    private static final int SETTLED = 10;
    static final List<String> WAYS = List.of("sendfile", "splice", "copy", "map");

    /**
     * The host neither sees nor inherits the ACLs of guests, so only containers do this, and
     * default ACLs stay in /c.
     */
    private static final List<String> ACL_OPERATIONS =
            List.of(
                    "mkdir /c",
                    "mkdir /c/d",
                    "rmdir /c/d",
                    "set-default /c",
                    "set-default /c/d",
                    "write /c/f",
                    "unlink /c/f",
                    "chmod /c/f",
                    "acls /c/d",
                    "acls /c/f",
                    "set-acl /f",
                    "set-acl f",
                    "acls /f",
                    "acls f");

    private SingleSteps() {}

    static String any(Random random, boolean inContainer) {
        if (inContainer && random.nextInt(3) == 0) {
            return ACL_OPERATIONS.get(random.nextInt(ACL_OPERATIONS.size()))
                    + " "
                    + random.nextInt(10_000);
        }
        Supplier<String> directory =
                () ->
                        "/"
                                + "ab".charAt(random.nextInt(2))
                                + (random.nextBoolean()
                                        ? ""
                                        : "/" + "ab".charAt(random.nextInt(2)));
        Supplier<String> file =
                () ->
                        (random.nextBoolean() ? "" : directory.get() + "/")
                                + "fg".charAt(random.nextInt(2));
        String what = OPERATIONS.get(random.nextInt(OPERATIONS.size()));
        return switch (what) {
            case "cd", "mkdir", "rmdir", "list" -> what + " " + directory.get() + " -";
            case "pages" -> "pages " + WAYS.get(random.nextInt(WAYS.size())) + " -";
            case "move" -> "rename " + directory.get() + " " + directory.get();
            case "rename", "link" -> what + " " + file.get() + " " + file.get();
            default -> what + " " + file.get() + " " + random.nextInt(10_000);
        };
    }

    /** These files change so seldom that the VMs mostly have delegations of them. */
    static String changeOfSettledFile(Random random) {
        List<String> all =
                List.of(
                        "write", "write", "append", "chmod", "unlink", "rename", "link", "keep",
                        "stat", "stat", "stat");
        String what = all.get(random.nextInt(all.size()));
        String second =
                what.matches("rename|link")
                        ? settledFile(random)
                        : String.valueOf(random.nextInt(10_000));
        return what + " " + settledFile(random) + " " + second;
    }

    static String settledFile(Random random) {
        return "/s" + random.nextInt(SETTLED);
    }
}
