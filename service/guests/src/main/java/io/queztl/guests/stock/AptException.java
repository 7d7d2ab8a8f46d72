package io.queztl.guests.stock;

import io.queztl.linux.Reasons;
import java.io.IOException;

/** A package could not be fetched. Carries the problem and a remedy, each as a clause. */
public final class AptException extends IOException {
    private static final long serialVersionUID = 1L;

    private final String advice;

    AptException(String problem, String advice) {
        super(problem);
        this.advice = advice;
    }

    /** The remedy, such as "check the network". */
    public String advice() {
        return advice;
    }

    /** Formats the problem and remedy for any download error. */
    public static String describe(IOException e) {
        return e instanceof AptException apt
                ? apt.getMessage() + "; " + apt.advice
                : Reasons.of(e) + "; check that 'apt-get update' works";
    }
}
