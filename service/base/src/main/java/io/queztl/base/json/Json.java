package io.queztl.base.json;

import java.io.StringWriter;
import java.math.BigInteger;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JacksonException;
import tools.jackson.core.JsonGenerator;
import tools.jackson.core.JsonParser;
import tools.jackson.core.JsonToken;
import tools.jackson.core.ObjectReadContext;
import tools.jackson.core.ObjectWriteContext;
import tools.jackson.core.PrettyPrinter;
import tools.jackson.core.TokenStreamLocation;
import tools.jackson.core.exc.StreamConstraintsException;
import tools.jackson.core.exc.UnexpectedEndOfInputException;
import tools.jackson.core.json.JsonFactory;
import tools.jackson.core.util.DefaultPrettyPrinter;

/**
 * JSON (RFC 8259) as plain Java: maps, lists, strings, longs, doubles, booleans, null. Input is
 * untrusted.
 *
 * <p>Uses Jackson's streaming parser only: its data binding would be a quarter of the classes that
 * a restored VM loads and keeps in memory.
 */
public final class Json {
    /** How deep arrays and objects may be nested. */
    public static final int MAX_DEPTH = 32;

    /** How many characters on each side of a syntax error its message quotes. */
    private static final int QUOTED = 12;

    /** A syntax error quotes nothing of a text that has one of these members. */
    private static final List<String> SECRET_MEMBERS =
            List.of(
                    "\"key\"",
                    "token\"",
                    "secret\"",
                    "Secret\"",
                    "\"password\"",
                    "\"auths\"",
                    "\"variables\"");

    private static final JsonFactory FACTORY = new JsonFactory();

    private Json() {}

    /** The text is not valid JSON. */
    public static final class SyntaxException extends Exception {
        private static final long serialVersionUID = 1L;

        SyntaxException(String message, @Nullable Throwable cause) {
            super(message, cause);
        }
    }

    /**
     * Parses one value. Integers beyond 64 bits are {@code BigInteger}s.
     *
     * @throws SyntaxException if the text is not exactly one value, or is nested deeper than 32
     *     levels
     */
    public static @Nullable Object parse(String text) throws SyntaxException {
        return parse(text, Integer.MAX_VALUE);
    }

    /**
     * Reads one value in bounded memory: a parsed {@code {}} is twenty times as large as its text.
     *
     * @param maxValues how many values it may hold, at all depths and including itself
     */
    public static @Nullable Object parse(String text, int maxValues) throws SyntaxException {
        try (JsonParser in = FACTORY.createParser(ObjectReadContext.empty(), text)) {
            JsonToken first = in.nextToken();
            if (first == null) {
                throw new SyntaxException("it is empty", null);
            }
            Object value = new TreeReader(in, maxValues).value(first, 1);
            if (in.nextToken() != null) {
                throw new SyntaxException(
                        "more text follows its end" + place(text, in.currentTokenLocation()), null);
            }
            return value;
        } catch (UnexpectedEndOfInputException e) {
            throw new SyntaxException("it ends too early", e);
        } catch (StreamConstraintsException e) {
            throw new SyntaxException("a name, number or string in it is too long", e);
        } catch (JacksonException e) {
            // Jackson's own messages advise programmers which of its features to enable, and quote
            // the text.
            throw new SyntaxException("syntax error" + place(text, e.getLocation()), null);
        }
    }

    private static String place(String text, @Nullable TokenStreamLocation location) {
        if (location == null || location.getCharOffset() < 0) {
            return "";
        }
        String place =
                " at line %d, column %d".formatted(location.getLineNr(), location.getColumnNr());
        if (SECRET_MEMBERS.stream().anyMatch(text::contains)) {
            return place;
        }
        int at = (int) Math.min(location.getCharOffset(), text.length());
        String near =
                text.substring(Math.max(0, at - QUOTED), Math.min(text.length(), at + QUOTED));
        return place + ", near '%s'".formatted(near.replaceAll("[\\p{C}\\s]+", " ").strip());
    }

    /** Builds values from tokens, and counts them. */
    private static final class TreeReader {
        private final JsonParser in;
        private final int maxValues;
        private int values;

        TreeReader(JsonParser in, int maxValues) {
            this.in = in;
            this.maxValues = maxValues;
        }

        @Nullable Object value(JsonToken token, int depth) throws SyntaxException {
            if (values++ == maxValues) {
                throw new SyntaxException("it has more than %d values".formatted(maxValues), null);
            }
            if (token.isStructStart() && depth > MAX_DEPTH) {
                throw new SyntaxException(
                        "it is nested deeper than %d levels".formatted(MAX_DEPTH), null);
            }
            return switch (token) {
                case START_OBJECT -> {
                    Map<String, @Nullable Object> members = new LinkedHashMap<>();
                    while (in.nextToken() != JsonToken.END_OBJECT) {
                        String name = in.currentName();
                        members.put(name, value(in.nextToken(), depth + 1));
                    }
                    yield members;
                }
                case START_ARRAY -> {
                    List<@Nullable Object> elements = new ArrayList<>();
                    for (JsonToken next = in.nextToken();
                            next != JsonToken.END_ARRAY;
                            next = in.nextToken()) {
                        elements.add(value(next, depth + 1));
                    }
                    yield elements;
                }
                case VALUE_STRING -> in.getString();
                case VALUE_NUMBER_INT ->
                        in.getNumberType() == JsonParser.NumberType.BIG_INTEGER
                                ? in.getBigIntegerValue()
                                : (Object) in.getLongValue();
                case VALUE_NUMBER_FLOAT -> in.getDoubleValue();
                case VALUE_TRUE -> true;
                case VALUE_FALSE -> false;
                case VALUE_NULL -> null;
                default -> throw new IllegalStateException("unexpected token " + token);
            };
        }
    }

    /** Serializes a value on one line. */
    public static String write(@Nullable Object value) {
        return write(value, ObjectWriteContext.empty());
    }

    /** Serializes a value with indentation. */
    public static String pretty(@Nullable Object value) {
        return write(
                value,
                new ObjectWriteContext.Base() {
                    @Override
                    public PrettyPrinter getPrettyPrinter() {
                        return new DefaultPrettyPrinter();
                    }
                });
    }

    private static String write(@Nullable Object value, ObjectWriteContext how) {
        StringWriter text = new StringWriter();
        try (JsonGenerator out = FACTORY.createGenerator(how, text)) {
            write(value, out);
        }
        return text.toString();
    }

    private static void write(@Nullable Object value, JsonGenerator out) {
        switch (value) {
            case null -> out.writeNull();
            case Map<?, ?> members -> {
                out.writeStartObject();
                members.forEach((name, each) -> {
                    out.writeName(String.valueOf(name));
                    write(each, out);
                });
                out.writeEndObject();
            }
            case Iterable<?> elements -> {
                out.writeStartArray();
                elements.forEach(each -> write(each, out));
                out.writeEndArray();
            }
            case String string -> out.writeString(string);
            case Boolean truth -> out.writeBoolean(truth);
            case BigInteger number -> out.writeNumber(number);
            case Double number -> out.writeNumber(number);
            case Float number -> out.writeNumber(number);
            case Number number -> out.writeNumber(number.longValue());
            default ->
                    throw new IllegalArgumentException(
                            "cannot write " + value.getClass() + " as JSON");
        }
    }
}
