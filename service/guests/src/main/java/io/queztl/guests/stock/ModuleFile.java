package io.queztl.guests.stock;

import static java.nio.charset.StandardCharsets.US_ASCII;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.List;

/**
 * A Linux kernel module: a relocatable ELF file whose {@code .modinfo} section holds NUL-terminated
 * {@code name=value} strings.
 */
final class ModuleFile {
    private static final int ELF_MAGIC = 0x464c457f;
    private static final int SECTIONS_AT = 0x28;
    private static final int SECTION_BYTES_AT = 0x3a;
    private static final int SECTION_COUNT_AT = 0x3c;
    private static final int NAMES_INDEX_AT = 0x3e;

    private ModuleFile() {}

    /** The names of the modules that must be loaded before this one. */
    static List<String> depends(byte[] file) throws IOException {
        String names = String.join(",", values(file, "depends"));
        return names.isEmpty() ? List.of() : List.of(names.split(","));
    }

    /** Returns all values of a name in the module's information. */
    static List<String> values(byte[] file, String name) throws IOException {
        try {
            return section(ByteBuffer.wrap(file).order(ByteOrder.LITTLE_ENDIAN)).stream()
                    .filter(text -> text.startsWith(name + "="))
                    .map(text -> text.substring(name.length() + 1))
                    .toList();
        } catch (IndexOutOfBoundsException e) {
            throw new IOException("a kernel module is damaged", e);
        }
    }

    private static List<String> section(ByteBuffer elf) throws IOException {
        if (elf.getInt(0) != ELF_MAGIC) {
            throw new IOException("a kernel module is not an ELF file");
        }
        int table = (int) elf.getLong(SECTIONS_AT);
        int bytes = Short.toUnsignedInt(elf.getShort(SECTION_BYTES_AT));
        int names = table + bytes * Short.toUnsignedInt(elf.getShort(NAMES_INDEX_AT));
        for (int i = 0; i < Short.toUnsignedInt(elf.getShort(SECTION_COUNT_AT)); i++) {
            int header = table + bytes * i;
            if (text(elf, offset(elf, names) + elf.getInt(header)).equals(".modinfo")) {
                int length = (int) elf.getLong(header + 0x20);
                return List.of(
                        new String(elf.array(), offset(elf, header), length, US_ASCII)
                                .split("\0+"));
            }
        }
        return List.of();
    }

    private static int offset(ByteBuffer elf, int header) {
        return (int) elf.getLong(header + 0x18);
    }

    private static String text(ByteBuffer elf, int at) {
        int end = at;
        while (elf.get(end) != 0) {
            end++;
        }
        return new String(elf.array(), at, end - at, US_ASCII);
    }
}
