package io.queztl.store.access;

import io.queztl.api.DeviceSet;
import io.queztl.base.CommandException;
import io.queztl.base.files.Home;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmStore;
import java.util.regex.Pattern;

/** Makes a client's text fit for the audit log. */
public final class AuditText {
    private static final int MAX_CHARACTERS = 500;
    private static final Pattern CONTROL = Pattern.compile("[\\p{Cc}\\p{Cf}\\p{Cs}\\p{Zl}\\p{Zp}]");

    private AuditText() {}

    /**
     * Shortens a text, and spells out what could break a line, reorder it or control a terminal.
     */
    public static String printable(String text) {
        return shortened(
                CONTROL.matcher(shortened(text))
                        .replaceAll(found -> "\\\\u%04x".formatted(found.group().codePointAt(0))));
    }

    /** Returns the name of a node's VM with an id, or a prefix of it; for any other text, that. */
    public static String vmName(Home home, String text) {
        try {
            return text.matches("[0-9a-f]{4,64}")
                            && VmStore.of(home).find(text) instanceof StoredVm vm
                    ? vm.title()
                    : text;
        } catch (CommandException e) {
            return text; // several VMs have the prefix
        }
    }

    /** Lists the components of an update that are set, such as {@code cpus=2}. */
    public static String changes(Record update) {
        return update.toString()
                .replace(DeviceSet.NONE.toString(), "null")
                .replaceAll("\\w+=(null|\\[])(, )?|DeviceSet", "")
                .replace(", ]", "]")
                .replaceAll("^\\w+\\[|]$", "");
    }

    private static String shortened(String text) {
        return text.codePointCount(0, text.length()) <= MAX_CHARACTERS
                ? text
                : text.substring(0, text.offsetByCodePoints(0, MAX_CHARACTERS)) + "...";
    }
}
