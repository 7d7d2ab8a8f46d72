package io.queztl.linux;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.DirectoryNotEmptyException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.FileSystemException;
import java.nio.file.NoSuchFileException;
import java.nio.file.NotDirectoryException;

/** Turns exceptions into the clause that follows the colon of an error message. */
public final class Reasons {
    private Reasons() {}

    /** An exception that knows what the user can do about it. */
    public interface WithRemedy {
        /** Returns an instruction, such as "make room in /data". */
        String remedy();
    }

    /**
     * Returns why an operation failed, without a final period. For messages that already name the
     * file.
     */
    public static String of(Throwable e) {
        String text =
                switch (e) {
                    case FileSystemException f when f.getReason() != null -> f.getReason();
                    case NoSuchFileException _ -> "no such file";
                    case AccessDeniedException _ -> "permission denied";
                    case FileAlreadyExistsException _ -> "the file exists";
                    case DirectoryNotEmptyException _ -> "the folder is not empty";
                    case NotDirectoryException _ -> "not a folder";
                    case UncheckedIOException u when u.getCause() instanceof IOException io ->
                            withFile(io);
                    case WithRemedy r -> e.getMessage() + "; " + r.remedy();
                    default -> e.getMessage();
                };
        if (text == null) {
            return e.getClass().getSimpleName();
        }
        return text.endsWith(".") ? text.substring(0, text.length() - 1) : text;
    }

    /** Like {@link #of}, but begins with the file's name if the exception has one. */
    public static String withFile(Throwable e) {
        return e instanceof FileSystemException f && f.getFile() != null
                ? f.getFile() + ": " + of(e)
                : of(e);
    }
}
