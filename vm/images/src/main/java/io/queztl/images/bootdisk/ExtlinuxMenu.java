package io.queztl.images.bootdisk;

import io.queztl.images.partition.DiskFiles;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/**
 * The menu of EXTLINUX (Syslinux wiki, "Config"), as Alpine's disks have it: labels with a kernel
 * each, keywords in any case, paths relative to the file itself.
 */
final class ExtlinuxMenu {
    private static final List<String> FILES =
            List.of(
                    "/boot/extlinux/extlinux.conf",
                    "/boot/extlinux.conf",
                    "/extlinux/extlinux.conf",
                    "/extlinux.conf",
                    "/boot/syslinux/syslinux.cfg",
                    "/syslinux/syslinux.cfg");

    private static final int MAX_BYTES = 256 << 10;
    private static final int MAX_LABELS = 256;
    private static final String INITRD_OPTION = "initrd=";

    /** A label; what is said before the first one holds for all. */
    private static final class Label {
        private final String name;
        private String title;
        private String kernel = "";
        private final List<String> initrds = new ArrayList<>();
        private @Nullable String options;

        Label(String name) {
            this.name = name;
            title = name;
        }
    }

    private final String folder;
    private final Label common = new Label("");
    private final List<Label> labels = new ArrayList<>();
    private String chosen = "";

    private ExtlinuxMenu(String folder) {
        this.folder = folder;
    }

    /** The kernels of a volume's menu, that to boot first. */
    static List<InstalledKernel> find(Volume volume, DiskFiles files) throws IOException {
        for (String file : FILES) {
            byte[] bytes = files.isFile(file) ? files.read(file, MAX_BYTES) : null;
            if (bytes != null) {
                ExtlinuxMenu menu = new ExtlinuxMenu(file.substring(0, file.lastIndexOf('/')));
                new String(bytes, StandardCharsets.ISO_8859_1).lines().forEach(menu::line);
                return menu.kernels(volume, file);
            }
        }
        return List.of();
    }

    private void line(String text) {
        String[] words = text.strip().split("\\s+", 2);
        String rest = words.length > 1 ? words[1] : "";
        Label label = labels.isEmpty() ? common : labels.getLast();
        switch (words[0].toLowerCase(Locale.ROOT)) {
            case "default" -> chosen = chosen.isEmpty() ? rest : chosen;
            case "label" -> {
                if (labels.size() < MAX_LABELS) {
                    labels.add(new Label(rest));
                }
            }
            case "kernel", "linux" -> label.kernel = rest;
            case "initrd" -> label.initrds.addAll(Arrays.asList(rest.split(",")));
            case "append" -> label.options = rest.equals("-") ? "" : rest;
            case "menu" -> {
                String[] more = rest.split("\\s+", 2);
                if (more[0].equalsIgnoreCase("default")) {
                    chosen = label.name;
                } else if (more[0].equalsIgnoreCase("label") && more.length > 1) {
                    // A caret marks the letter that chooses the entry.
                    label.title = more[1].replace("^", "");
                }
            }
            default -> {
                // Looks, times and keys.
            }
        }
    }

    private List<InstalledKernel> kernels(Volume volume, String source) {
        for (int i = 0; i < labels.size(); i++) {
            if (labels.get(i).name.equals(chosen)) {
                labels.addFirst(labels.remove(i));
                break;
            }
        }
        List<InstalledKernel> kernels = new ArrayList<>();
        for (Label label : labels) {
            // The others are programs of the loader's own.
            if (label.kernel.isEmpty() || label.kernel.matches(".*\\.(c32|com|cbt|bin|img|bss)")) {
                continue;
            }
            String all = label.options != null ? label.options : common.options;
            List<String> initrds = new ArrayList<>(label.initrds);
            List<String> options = new ArrayList<>();
            for (String option : all == null ? new String[0] : all.split("\\s+")) {
                if (option.startsWith(INITRD_OPTION)) {
                    String paths = option.substring(INITRD_OPTION.length());
                    initrds.addAll(Arrays.asList(paths.split(",")));
                } else {
                    options.add(option);
                }
            }
            kernels.add(
                    new InstalledKernel(
                            volume,
                            source,
                            label.title,
                            path(label.kernel),
                            initrds.stream()
                                    .filter(each -> !each.isEmpty())
                                    .map(this::path)
                                    .toList(),
                            String.join(" ", options)));
        }
        return kernels;
    }

    private String path(String name) {
        return name.startsWith("/") ? name : folder + "/" + name;
    }
}
