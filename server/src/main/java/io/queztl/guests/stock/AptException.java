package io.queztl.guests.stock;

import io.queztl.base.files.CacheFolder;
import java.io.IOException;

/** Why apt has not brought a package: what is wrong, in a clause, and what helps against it. */
public final class AptException extends IOException {
    private static final long serialVersionUID = 1L;

    private final String advice;

    AptException(String wrong, String advice) {
        super(wrong);
        this.advice = advice;
    }

    /** What to do, in a clause such as "check the network". */
    public String advice() {
        return advice;
    }

    /** What is wrong and what to do, of any error while something is fetched. */
    public static String sentence(IOException e) {
        return e instanceof AptException apt
                ? apt.getMessage() + "; " + apt.advice
                : CacheFolder.reason(e) + "; see whether 'apt-get update' works";
    }
}
