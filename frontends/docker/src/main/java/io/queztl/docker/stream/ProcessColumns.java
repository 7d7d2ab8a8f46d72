package io.queztl.docker.stream;

import io.queztl.docker.http.DockerException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.Locale;
import java.util.function.Function;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The columns of {@code docker top}, which its client selects with the options of procps' ps(1).
 */
final class ProcessColumns {
    private static final String SHORT = "pid,tname,time,ucmd";
    private static final String FULL = "user=UID,pid,ppid,c,stime,tname,time,cmd";
    private static final String BSD = "pid,tname,stat,bsdtime,args";
    private static final String BSD_USER =
            "user,pid,%cpu,%mem,vsz,rss,tname,stat,start_time,bsdtime,args";
    private static final int MAX_COLUMNS = 64;

    /** Options that select all processes, the width or a format, and then {@code o} with a list. */
    private static final Pattern OPTIONS = Pattern.compile("(-?)([Aaefuwx]*)(?:o(.*))?");

    /** A title, and how a process is shown under it. */
    record Column(String title, Function<ContainerProcess, Object> value) {}

    private ProcessColumns() {}

    /** Reads {@code ps_args}; Docker's default is {@code -ef}. */
    static List<Column> parse(String arguments) throws DockerException {
        String preset = arguments.isBlank() ? FULL : SHORT;
        List<String> lists = new ArrayList<>();
        for (Iterator<String> words = List.of(arguments.strip().split(" +")).iterator();
                words.hasNext(); ) {
            String word = words.next();
            Matcher option = OPTIONS.matcher(word);
            if (!option.matches()) {
                throw unsupported("option", word);
            }
            if (option.group(3) instanceof String list) {
                lists.add(list.isEmpty() && words.hasNext() ? words.next() : list);
            } else if (word.contains("u")) {
                preset = BSD_USER;
            } else if (word.startsWith("-") && word.contains("f")) {
                preset = FULL;
            } else if (word.contains("x") && preset.equals(SHORT)) {
                preset = BSD;
            }
        }
        List<Column> columns = new ArrayList<>();
        for (String item :
                (lists.isEmpty() ? preset : String.join(",", lists)).split(",", MAX_COLUMNS)) {
            String[] parts = item.split("=", 2);
            Column column = column(parts[0]);
            columns.add(parts.length == 1 ? column : new Column(parts[1], column.value));
        }
        return columns;
    }

    private static Column column(String name) throws DockerException {
        return switch (name) {
            case "pid" -> new Column("PID", ContainerProcess::pid);
            case "ppid" -> new Column("PPID", ContainerProcess::parent);
            case "user" -> new Column("USER", ContainerProcess::user);
            case "stat" -> new Column("STAT", ContainerProcess::state);
            case "tname" -> new Column("TTY", ContainerProcess::terminal);
            case "tty" -> new Column("TT", ContainerProcess::terminal);
            case "vsz" -> new Column("VSZ", ContainerProcess::virtualKib);
            case "rss" -> new Column("RSS", ContainerProcess::residentKib);
            case "c" -> new Column("C", each -> (int) each.cpuPercent());
            case "%cpu", "pcpu" -> new Column("%CPU", each -> format("%.1f", each.cpuPercent()));
            case "%mem", "pmem" -> new Column("%MEM", each -> format("%.1f", each.memoryPercent()));
            case "stime" -> new Column("STIME", ProcessColumns::start);
            case "start_time" -> new Column("START", ProcessColumns::start);
            case "etime" -> new Column("ELAPSED", each -> clock(each.age()));
            case "time" -> new Column("TIME", each -> clock(each.cpuTime()));
            case "bsdtime" ->
                    new Column(
                            "TIME",
                            each ->
                                    format(
                                            "%d:%02d",
                                            each.cpuTime().toMinutes(),
                                            each.cpuTime().toSecondsPart()));
            case "ucmd" -> new Column("CMD", ContainerProcess::name);
            case "comm" -> new Column("COMMAND", ContainerProcess::name);
            case "cmd" -> new Column("CMD", ContainerProcess::command);
            case "args", "command" -> new Column("COMMAND", ContainerProcess::command);
            default -> throw unsupported("column", name);
        };
    }

    private static String start(ContainerProcess process) {
        return format(
                process.age().toDays() > 0 ? "%tb%<td" : "%tR",
                Instant.now().minus(process.age()).toEpochMilli());
    }

    private static String clock(Duration time) {
        return format("%02d:%02d:%02d", time.toHours(), time.toMinutesPart(), time.toSecondsPart());
    }

    private static String format(String pattern, Object... values) {
        return String.format(Locale.ROOT, pattern, values);
    }

    private static DockerException unsupported(String kind, String word) {
        return new DockerException(
                DockerException.NOT_IMPLEMENTED,
                "the %s '%s' of ps is not supported; use -ef, aux or -o pid,user,args, or run the container's own ps with 'docker exec'."
                        .formatted(kind, word));
    }
}
