package io.queztl.guests.mirror;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.StringReader;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** One paragraph of a Debian control file (deb822(5)). */
public final class Stanza {
    /** Has no fields. */
    public static final Stanza EMPTY = new Stanza(Map.of());

    /** By their names in lower case. */
    private final Map<String, String> fields;

    private Stanza(Map<String, String> fields) {
        this.fields = fields;
    }

    /** Returns the stanzas of a text. */
    public static List<Stanza> all(String text) throws IOException {
        BufferedReader lines = new BufferedReader(new StringReader(text));
        List<Stanza> all = new ArrayList<>();
        for (Stanza each; (each = next(lines)) != null; ) {
            all.add(each);
        }
        return all;
    }

    /** Reads a stanza; returns null at the end. */
    static @Nullable Stanza next(BufferedReader lines) throws IOException {
        Map<String, String> fields = new HashMap<>();
        String name = null;
        StringBuilder value = new StringBuilder();
        for (String line; (line = lines.readLine()) != null; ) {
            if (line.isBlank()) {
                if (name != null) {
                    break;
                }
            } else if (line.startsWith(" ") || line.startsWith("\t")) {
                value.append('\n').append(line.strip());
            } else if (!line.startsWith("#") && line.contains(":")) {
                if (name != null) {
                    fields.put(name, value.toString().strip());
                }
                name = line.substring(0, line.indexOf(':')).toLowerCase(Locale.ROOT);
                value.setLength(0);
                value.append(line, line.indexOf(':') + 1, line.length());
            }
        }
        if (name == null) {
            return null;
        }
        fields.put(name, value.toString().strip());
        return new Stanza(fields);
    }

    /** Returns a field's value, or an empty string. */
    public String get(String name) {
        return fields.getOrDefault(name.toLowerCase(Locale.ROOT), "");
    }

    /** Returns the parts of a field that white space separates. */
    List<String> list(String name) {
        return get(name).isEmpty() ? List.of() : List.of(get(name).split("\\s+"));
    }

    /** Formats those of these fields that it has, each on one line. */
    public String text(List<String> names) {
        StringBuilder text = new StringBuilder();
        for (String name : names) {
            if (!get(name).isEmpty()) {
                text.append(name).append(": ").append(get(name).replace('\n', ' ')).append('\n');
            }
        }
        return text.toString();
    }
}
