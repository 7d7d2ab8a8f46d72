package io.queztl.cli.common;

import java.io.PrintStream;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/** A table of text whose columns are as wide as their cells. */
public final class Table {
    private static final String UNITS = "KMGTP";

    private final List<Column> columns = new ArrayList<>();
    private final List<List<String>> rows = new ArrayList<>();

    private record Column(String heading, int width, boolean right, String gap, boolean shown) {}

    /** Creates a table without columns. */
    public Table() {}

    /** Adds a column of text, at least {@code width} wide. */
    public Table left(String heading, int width) {
        columns.add(new Column(heading, width, false, " ", true));
        return this;
    }

    /** Adds a column of text after a wider gap, for cells that have spaces. */
    public Table apart(String heading) {
        columns.add(new Column(heading, 0, false, "  ", true));
        return this;
    }

    /** Adds a column of numbers, at least {@code width} wide. */
    public Table right(String heading, int width) {
        columns.add(new Column(heading, width, true, " ", true));
        return this;
    }

    /** Hides the column that was added last, unless a condition holds. Rows still have its cell. */
    public Table onlyIf(boolean shown) {
        Column last = columns.removeLast();
        columns.add(new Column(last.heading, last.width, last.right, last.gap, shown));
        return this;
    }

    /** Adds a row; a null cell is shown as a dash. */
    public void add(@Nullable Object... cells) {
        rows.add(
                Arrays.stream(cells)
                        .map(cell -> cell == null ? "-" : printable(cell.toString()))
                        .toList());
    }

    /** Keeps the text of images and guests from breaking a row or controlling the terminal. */
    private static String printable(String text) {
        return text.replaceAll("[\\t\\n\\r]", " ").replaceAll("[\\p{Cc}\\p{Cf}\\p{Cs}]", "?");
    }

    /** Prints the headings and the rows. */
    public void print(PrintStream out) {
        List<List<String>> all = new ArrayList<>(rows);
        all.addFirst(columns.stream().map(Column::heading).toList());
        int[] widths = columns.stream().mapToInt(Column::width).toArray();
        for (List<String> row : all) {
            Arrays.setAll(widths, i -> Math.max(widths[i], row.get(i).length()));
        }
        for (List<String> row : all) {
            StringBuilder line = new StringBuilder();
            for (int i = 0; i < widths.length; i++) {
                Column column = columns.get(i);
                if (column.shown) {
                    String padding = " ".repeat(widths[i] - row.get(i).length());
                    line.append(i == 0 ? "" : column.gap);
                    line.append(column.right ? padding + row.get(i) : row.get(i) + padding);
                }
            }
            out.println(line.toString().stripTrailing());
        }
    }

    /** Formats bytes in units of 1024, such as {@code 0}, {@code 812K} or {@code 1.5G}. */
    public static String size(long bytes) {
        double value = bytes;
        int unit = -1;
        while (value >= 999.5 && unit < UNITS.length() - 1) {
            value /= 1024;
            unit++;
        }
        return unit < 0
                ? Long.toString(bytes)
                : String.format(
                        Locale.ROOT, value < 9.95 ? "%.1f%c" : "%.0f%c", value, UNITS.charAt(unit));
    }
}
