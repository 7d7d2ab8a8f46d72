package io.queztl.gpu.lower;

import static io.queztl.gpu.device.GpuException.require;
import static java.lang.foreign.ValueLayout.JAVA_BYTE;

import io.queztl.gpu.ir.Builder;
import io.queztl.gpu.ir.Evaluator;
import io.queztl.gpu.ir.HostCall;
import io.queztl.gpu.ir.HostCall.Environment;
import io.queztl.gpu.ir.Node;
import io.queztl.gpu.ir.Space;
import io.queztl.gpu.spirv.Type;
import io.queztl.gpu.spirv.Type.Kind;
import io.queztl.gpu.spirv.Type.Leaf;
import java.math.BigDecimal;
import java.math.MathContext;
import java.math.RoundingMode;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * A call of {@code printf} (OpenCL 1.2, section 6.12.13). The format is read from device memory
 * when the call runs; the types of the arguments are those of the call, whatever the format says.
 */
record Printf(List<Type> types) implements HostCall.Body {
    /** The most bytes of a format, a string and a call's output. */
    private static final int MOST_BYTES = 16 << 10;

    private static final Pattern CONVERSION =
            Pattern.compile(
                    "%([-+ #0]{0,8}+)(\\d{0,3})(?:\\.(\\d{0,3}))?(?:v\\d{1,2})?(hh|hl|h|ll|l)?"
                            + "([diouxXfFeEgGaAcsp%])");

    static Value call(Builder code, Operands in) {
        List<Scalar> scalars = new ArrayList<>(in.value(0, Kind.POINTER).scalars().subList(0, 1));
        List<Type> types = new ArrayList<>();
        for (int i = 1; i < in.count(); i++) {
            types.add(in.value(i).type());
            scalars.addAll(in.value(i).scalars());
            require(2 * scalars.size() <= HostCall.WORDS, "printf has too many arguments");
        }
        Node status = code.call(1, new Printf(types), Words.of(code, scalars))[0];
        return new Value(in.type(), List.of(Scalar.of(code, status, 32)));
    }

    @Override
    public void run(int[] words, Environment environment) {
        Matcher matcher = CONVERSION.matcher(string(words[0], environment));
        StringBuilder text = new StringBuilder();
        int argument = 0;
        int word = 2;
        while (text.length() < MOST_BYTES && matcher.find()) {
            matcher.appendReplacement(text, "");
            if (matcher.group(5).equals("%")) {
                text.append('%');
            } else if (argument < types.size()) {
                List<Leaf> leaves = types.get(argument++).leaves();
                for (int i = 0; i < leaves.size(); i++, word += 2) {
                    text.append(i > 0 ? "," : "");
                    long bits = Words.get(words, word);
                    text.append(convert(matcher, leaves.get(i).type(), bits, environment));
                }
            }
        }
        environment
                .output()
                .accept(matcher.appendTail(text).toString().getBytes(StandardCharsets.ISO_8859_1));
        words[0] = 0;
    }

    private static String string(int address, Environment environment) {
        StringBuilder text = new StringBuilder();
        for (int i = 0; i < MOST_BYTES; i++) {
            byte next =
                    environment
                            .global()
                            .get(JAVA_BYTE, environment.wrap(Space.GLOBAL, address + i));
            if (next == 0) {
                break;
            }
            text.append((char) (next & 0xff));
        }
        return text.toString();
    }

    private static String convert(Matcher format, Type type, long bits, Environment environment) {
        String flags = format.group(1);
        int precision = format.group(3) == null ? -1 : Integer.parseInt("0" + format.group(3));
        char letter = format.group(5).charAt(0);
        boolean alternate = flags.contains("#");
        String plus = flags.contains("+") ? "+" : flags.contains(" ") ? " " : "";
        boolean zeros = flags.contains("0");
        String prefix = "";
        String body;
        switch (Character.toLowerCase(letter)) {
            case 'c' -> body = String.valueOf((char) (bits & 0xff));
            case 's' -> {
                body = string((int) bits, environment);
                body =
                        precision >= 0 && precision < body.length()
                                ? body.substring(0, precision)
                                : body;
            }
            case 'p' -> body = "0x" + Long.toHexString(bits);
            case 'f', 'e', 'g', 'a' -> {
                double x = Evaluator.number(type.bits == 64, bits);
                prefix = Math.copySign(1, x) < 0 && !Double.isNaN(x) ? "-" : plus;
                zeros &= Double.isFinite(x);
                body = number(Math.abs(x), Character.toLowerCase(letter), precision, alternate);
            }
            default -> {
                int size = "hh".equals(format.group(4)) ? 8 : "h".equals(format.group(4)) ? 16 : 64;
                int unused = 64 - Math.min(size, type.bits);
                boolean signed = letter == 'd' || letter == 'i';
                long value = signed ? bits << unused >> unused : bits << unused >>> unused;
                int radix = letter == 'o' ? 8 : signed || letter == 'u' ? 10 : 16;
                body = Long.toUnsignedString(signed ? Math.abs(value) : value, radix);
                body = precision == 0 && value == 0 ? "" : body;
                body = "0".repeat(Math.max(0, precision - body.length())) + body;
                if (signed) {
                    prefix = value < 0 ? "-" : plus;
                } else if (alternate && radix == 16 && value != 0) {
                    prefix = "0x";
                } else if (alternate && radix == 8 && !body.startsWith("0")) {
                    prefix = "0";
                }
                zeros &= precision < 0;
            }
        }
        int width = Integer.parseInt("0" + format.group(2));
        int missing = Math.max(0, width - prefix.length() - body.length());
        String text;
        if (flags.contains("-")) {
            text = prefix + body + " ".repeat(missing);
        } else {
            text =
                    zeros
                            ? prefix + "0".repeat(missing) + body
                            : " ".repeat(missing) + prefix + body;
        }
        return Character.isUpperCase(letter) ? text.toUpperCase(Locale.ROOT) : text;
    }

    private static String number(double x, char letter, int precision, boolean alternate) {
        if (!Double.isFinite(x)) {
            return Double.isNaN(x) ? "nan" : "inf";
        }
        if (letter == 'a') {
            String hex =
                    String.format(Locale.ROOT, precision < 0 ? "%a" : "%." + precision + "a", x);
            return (precision < 0 ? hex.replace(".0p", "p") : hex).replaceFirst("p(?!-)", "p+");
        }
        int digits = precision < 0 ? 6 : precision;
        BigDecimal value = new BigDecimal(x);
        int exponent = 0;
        boolean scientific = letter == 'e';
        if (letter != 'f') {
            digits = letter == 'g' ? Math.max(digits - 1, 0) : digits;
            value = value.round(new MathContext(digits + 1, RoundingMode.HALF_EVEN));
            exponent = x == 0 ? 0 : value.precision() - value.scale() - 1;
            scientific |= exponent < -4 || exponent > digits;
            value = scientific ? value.movePointLeft(exponent) : value;
            digits -= scientific ? 0 : exponent;
        }
        value = value.setScale(digits, RoundingMode.HALF_EVEN);
        String text =
                (letter == 'g' && !alternate ? value.stripTrailingZeros() : value).toPlainString();
        text += alternate && digits == 0 ? "." : "";
        return scientific ? text + String.format(Locale.ROOT, "e%+03d", exponent) : text;
    }
}
