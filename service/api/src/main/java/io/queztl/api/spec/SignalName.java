package io.queztl.api.spec;

import java.util.List;
import java.util.Locale;
import java.util.OptionalInt;

/** Signals of Linux on x86-64, as {@code STOPSIGNAL} and Docker's options write them. */
public final class SignalName {
    /** From number 1 on, as in signal(7). */
    private static final List<String> NAMES =
            List.of(
                    ("HUP INT QUIT ILL TRAP ABRT BUS FPE KILL USR1 SEGV USR2 PIPE ALRM TERM STKFLT"
                                    + " CHLD CONT STOP TSTP TTIN TTOU URG XCPU XFSZ VTALRM PROF"
                                    + " WINCH IO PWR SYS")
                            .split(" "));

    private static final int RTMIN = 34;
    private static final int RTMAX = 64;

    private SignalName() {}

    /** The number of {@code 3}, {@code QUIT}, {@code SIGQUIT} or {@code SIGRTMIN+3}, if any. */
    public static OptionalInt number(String text) {
        if (text.isEmpty()) {
            return OptionalInt.empty();
        }
        String name = text.toUpperCase(Locale.ROOT);
        name = name.startsWith("SIG") ? name.substring(3) : name;
        int number = NAMES.indexOf(name) + 1;
        if (number == 0 && name.matches("[0-9]{1,2}")) {
            number = Integer.parseInt(name);
        } else if (number == 0 && name.matches("RTMIN(\\+[0-9]{1,2})?|RTMAX(-[12]?[0-9])?")) {
            int offset = name.length() == 5 ? 0 : Integer.parseInt(name.substring(5));
            number = (name.startsWith("RTMIN") ? RTMIN : RTMAX) + offset;
        }
        return number < 1 || number > RTMAX ? OptionalInt.empty() : OptionalInt.of(number);
    }
}
