package io.queztl.linux;

import java.io.IOException;
import java.util.Locale;

/**
 * The only code that recognizes an exception by its text ({@code WallsTest}), for those that have
 * nothing else: the JDK reduces an errno to the C library's words, and other programs and earlier
 * versions of Queztl send no code. If a text changes, or is translated, the answer is false, and
 * the caller treats the failure as any other.
 */
public final class ForeignErrors {
    private ForeignErrors() {}

    /** ENOSPC or EDQUOT. */
    public static boolean isFull(Throwable e) {
        return says(e, "no space left") || says(e, "quota exceeded");
    }

    /** EROFS or EIO. */
    public static boolean isDiskFault(IOException e) {
        return says(e, "read-only") || says(e, "input/output");
    }

    /** EADDRINUSE. The JDK has one exception for this and the next two. */
    public static boolean isAddressInUse(IOException e) {
        return says(e, "already in use");
    }

    /** EADDRNOTAVAIL. */
    public static boolean isForeignAddress(IOException e) {
        return says(e, "assign requested address");
    }

    /** EACCES of a socket. */
    public static boolean isPrivilegedPort(IOException e) {
        return says(e, "permission denied");
    }

    /** EPIPE. A TCP socket reports it for a reset that has followed the peer's end of data. */
    public static boolean isBrokenPipe(IOException e) {
        return says(e, "broken pipe");
    }

    /** The JDK's class file library has refused a method of more than 64 KiB. */
    public static boolean isMethodTooLong(IllegalArgumentException e) {
        return says(e, "code length");
    }

    /** A TLS server has sent an alert about the client's certificate, or the lack of one. */
    public static boolean isClientCertificateRefused(IOException e) {
        return says(e, "fatal alert: certificate_")
                || says(e, "fatal alert: bad_certificate")
                || says(e, "fatal alert: unknown_ca");
    }

    /** A TLS server's certificate lacks the name under which it was reached. */
    public static boolean isCertificateForAnotherName(IOException e) {
        return says(e, "no subject alternative") || says(e, "no name matching");
    }

    /** A server has answered a TLS handshake with another protocol. */
    public static boolean isPlainServer(IOException e) {
        return says(e, "unrecognized SSL message") || says(e, "unrecognized record");
    }

    /** Before version 0.17, restic has no exit status for this. */
    public static boolean isMissingResticRepository(IOException e) {
        return says(e, "is there a repository");
    }

    /** Before version 0.17, restic has no exit status for this either. */
    public static boolean isLockedResticRepository(IOException e) {
        return says(e, "already locked");
    }

    /** A runner of an earlier version lacks a command. All versions quote it. */
    public static boolean isUnknownControlCommand(RuntimeException e, String command) {
        return says(e, "command '" + command + "'");
    }

    private static boolean says(Throwable e, String words) {
        return Reasons.of(e).toLowerCase(Locale.ROOT).contains(words.toLowerCase(Locale.ROOT));
    }
}
