package io.queztl.guests.oci;

import io.queztl.api.resource.ImageService;
import io.queztl.api.spec.Guest;
import io.queztl.api.spec.ImageConfig;
import io.queztl.api.spec.ImageReference;
import io.queztl.base.CommandException;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.Home;
import io.queztl.base.process.ShellText;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * What a VM boots and runs, as {@code queztl ps} shows it.
 *
 * @param image the name of its image as the user gave it, or else the kind of guest in brackets
 * @param command as a shell line, cut off if it is long; null if it runs none, or that is unknown
 */
public record GuestSummary(String image, @Nullable String command) {
    private static final int MAX_COMMAND = 1000;
    private static final Pattern PLAIN_WORD = Pattern.compile("[\\w@%+=:,./-]+");

    /**
     * Describes a guest.
     *
     * @param folder of a persistent VM, or null
     */
    public static GuestSummary of(Guest guest, @Nullable Path folder, Home home) {
        return switch (guest) {
            case Guest.Image image -> shortened(image.image(), command(image, folder, home));
            case Guest.Debian _ -> shortened(ImageService.DEBIAN, null);
            case Guest.Distro distro -> shortened(ofDistro(distro.name()), null);
            case Guest.Stock stock -> shortened("(stock)", stock.exec());
            case Guest.Kernel kernel -> shortened("(kernel)", kernel.exec());
            case Guest.Disk _ -> shortened("(disk)", null);
            case Guest.Firmware _ -> shortened("(firmware)", null);
            case Guest.Saved saved -> of(saved.origin(), folder, home);
        };
    }

    /**
     * Returns the {@link #image} of a distribution, which differs from the OCI image's of that
     * name.
     */
    public static String ofDistro(String name) {
        return "(" + name + ")";
    }

    private static GuestSummary shortened(String image, @Nullable String command) {
        return new GuestSummary(
                image,
                command == null || command.codePointCount(0, command.length()) <= MAX_COMMAND
                        ? command
                        : command.substring(0, command.offsetByCodePoints(0, MAX_COMMAND)) + "...");
    }

    private static @Nullable String command(Guest.Image image, @Nullable Path folder, Home home) {
        if (image.init()) {
            return "/sbin/init";
        }
        ImageConfig config = config(image, folder, home);
        List<String> words =
                config == null
                        ? image.command()
                        : image.changes().applyTo(config).words(image.command());
        return words.isEmpty()
                ? null
                : words.stream()
                        .map(word ->
                                PLAIN_WORD.matcher(word).matches() ? word : ShellText.quoted(word))
                        .collect(Collectors.joining(" "));
    }

    private static @Nullable ImageConfig config(
            Guest.Image image, @Nullable Path folder, Home home) {
        try {
            ImageReference name = ImageReference.parse(image.image());
            ImageStore.Image stored =
                    folder != null && Files.exists(folder.resolve(ImageStore.OF_VM))
                            ? ImageStore.readMetadata(name, folder)
                            : new ImageStore(CacheFolder.of(home), home, _ -> {}).find(name);
            return stored == null ? null : stored.config();
        } catch (CommandException e) {
            return null; // a start reports the damage
        }
    }
}
