package io.queztl.node.space;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.NotDirectoryException;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Something that a node stores, and that is deleted as a whole.
 *
 * @param paths its files and folders on this node; none for a VM of another node
 * @param kept why it must stay, such as "needed by VM 'web'"; null if it can be deleted
 */
public record Item(
        Category category, String name, List<Path> paths, @Nullable String kept, Removal removal) {
    /** Deletes an item. */
    @FunctionalInterface
    public interface Removal {
        /**
         * Deletes it.
         *
         * @throws CommandException with {@link ErrorCode#CONFLICT} if it is in use by now
         */
        void run() throws IOException, InterruptedException;
    }

    /** Returns an item that is never deleted. */
    static Item fixed(Category category, String name, List<Path> paths, String reason) {
        return new Item(
                category,
                name,
                paths,
                reason,
                () -> {
                    throw new CommandException(
                            ErrorCode.CONFLICT, "%s is %s.".formatted(name, reason));
                });
    }

    /**
     * Returns the entries of a folder whose names match a pattern, sorted; none if it is missing.
     */
    static List<Path> entries(Path folder, String pattern) throws IOException {
        try (Stream<Path> files = Files.list(folder)) {
            return files.filter(file -> nameOf(file).matches(pattern)).sorted().toList();
        } catch (NoSuchFileException | NotDirectoryException e) {
            return List.of();
        }
    }

    static String nameOf(Path file) {
        return String.valueOf(file.getFileName());
    }
}
