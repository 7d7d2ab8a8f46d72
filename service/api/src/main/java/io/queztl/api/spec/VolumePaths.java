package io.queztl.api.spec;

import io.queztl.base.files.DataFolder;
import io.queztl.base.files.DemoNode;
import io.queztl.base.files.Home;
import java.nio.file.Path;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** Maps between a volume's name and its folder, {@code queztl/volumes/NAME/_data}. */
public final class VolumePaths {
    /** The folder of a volume that guests mount. */
    public static final String DATA = "_data";

    /** The image file of a local disk volume, in {@link #DATA}. */
    public static final String DISK = "disk.raw";

    private static final Pattern NAME = Pattern.compile("[A-Za-z0-9][A-Za-z0-9_.-]{0,127}");

    private VolumePaths() {}

    /** Whether a volume can have this name. */
    public static boolean isName(String name) {
        return NAME.matcher(name).matches();
    }

    /** The folder with all volumes. */
    public static Path root(Home home) {
        return DataFolder.of(home).resolve("volumes");
    }

    /** The folder that guests mount of the volume with this name, which need not exist. */
    public static Path folder(Home home, String name) {
        return root(home).resolve(name).resolve(DATA);
    }

    /** The image file of the local disk volume with this name, which need not exist. */
    public static Path disk(Home home, String name) {
        return folder(home, name).resolve(DISK);
    }

    /** The name of the volume that contains a path, in any data folder; null if there is none. */
    public static @Nullable String nameAround(Path path) {
        Path volume = volumeAround(path);
        return volume == null ? null : String.valueOf(volume.getFileName());
    }

    /** The parent of the {@link #DATA} folder that contains a path; null if there is none. */
    public static @Nullable Path volumeAround(Path path) {
        for (Path each = path.toAbsolutePath().normalize(); each != null; each = each.getParent()) {
            Path volume = each.getParent();
            Path store = volume == null ? null : volume.getParent();
            if (store != null && each.endsWith(DATA) && isStore(store)) {
                return volume;
            }
        }
        return null;
    }

    /** Whether a folder has the volumes of a user's own node, or of a {@link DemoNode}. */
    private static boolean isStore(Path folder) {
        int count = folder.getNameCount();
        return folder.endsWith("queztl/volumes")
                || count >= 4
                        && folder.endsWith("volumes")
                        && folder.subpath(0, count - 2).endsWith("queztl/" + DemoNode.FOLDER);
    }
}
