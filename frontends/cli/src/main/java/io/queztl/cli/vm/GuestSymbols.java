package io.queztl.cli.vm;

import io.queztl.api.Node;
import io.queztl.api.control.Operation;
import io.queztl.base.CommandException;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.util.Collection;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** The symbols of a running guest's kernel, from its {@code /proc/kallsyms}. */
final class GuestSymbols {
    private static final int MAX_BYTES = 64 << 20;
    private static final int PAGE = 4096;
    private static final int MAX_NAMES = 3;

    /** An address further behind a symbol than this is not taken for a part of it. */
    private static final long MAX_SIZE = 1 << 20;

    private static final Pattern LINE =
            Pattern.compile("(?m)^(ffff[0-9a-f]{12}) \\w ([\\w.$]{1,80})");

    private final TreeMap<Long, String> byAddress = new TreeMap<>();

    /** Parses the file's text. */
    GuestSymbols(String text) {
        LINE.matcher(text)
                .results()
                .forEach(line ->
                        byAddress.put(Long.parseUnsignedLong(line.group(1), 16), line.group(2)));
    }

    /** Reads them through the guest's agent; there are none if that fails. */
    static GuestSymbols read(Node node, String vm) {
        ByteArrayOutputStream text =
                new ByteArrayOutputStream() {
                    @Override
                    public synchronized void write(byte[] bytes, int start, int length) {
                        super.write(bytes, start, Math.min(length, MAX_BYTES - size()));
                    }
                };
        try {
            node.exec(
                    vm,
                    Operation.Exec.script("cat /proc/kallsyms"),
                    null,
                    text,
                    OutputStream.nullOutputStream());
        } catch (IOException | CommandException e) {
            // The table shows addresses.
        }
        return new GuestSymbols(text.toString(StandardCharsets.ISO_8859_1));
    }

    private @Nullable String around(long address) {
        Map.Entry<Long, String> symbol = byAddress.floorEntry(address);
        return address < 0 && symbol != null && address - symbol.getKey() < MAX_SIZE
                ? symbol.getValue()
                : null;
    }

    /** Names the function at an address. */
    String code(long rip) {
        return rip >= 0
                ? "user 0x%x".formatted(rip)
                : Objects.requireNonNullElse(around(rip), "kernel 0x%x".formatted(rip));
    }

    /** Names the first variables in the page at a linear address. */
    String data(long page) {
        if (page >= 0) {
            return page == 0 ? "page table or code" : "user 0x%x".formatted(page);
        }
        Collection<String> names = byAddress.subMap(page, true, page | PAGE - 1, true).values();
        if (names.isEmpty()) {
            return Objects.requireNonNullElse(around(page), "kernel 0x%x".formatted(page));
        }
        return String.join(", ", names.stream().limit(MAX_NAMES).toList())
                + (names.size() > MAX_NAMES ? ", ..." : "");
    }
}
