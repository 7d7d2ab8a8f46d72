package io.queztl.e2e.daemon;

import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.queztl.base.json.Json;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.WebSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Base64;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.awaitility.Awaitility;
import org.awaitility.core.ConditionTimeoutException;
import org.jspecify.annotations.Nullable;

/** Chromium without a screen, driven by its own protocol (DevTools). */
public final class Browser implements AutoCloseable {

    private final Process process;
    private final WebSocket socket;
    private final BlockingQueue<String> answers;
    private final String session;
    private long last;

    private Browser(Process process, WebSocket socket, BlockingQueue<String> answers)
            throws Exception {
        this.process = process;
        this.socket = socket;
        this.answers = answers;
        Object target =
                send(null, "Target.createTarget", Map.of("url", "about:blank")).get("targetId");
        session =
                String.valueOf(
                        send(
                                        null,
                                        "Target.attachToTarget",
                                        Map.of(
                                                "targetId",
                                                Objects.requireNonNull(target),
                                                "flatten",
                                                true))
                                .get("sessionId"));
    }

    /**
     * Starts it; the test is skipped where there is none.
     *
     * @param folder for its profile
     */
    public static Browser start(Path folder) throws Exception {
        Path program = Path.of("/usr/bin/chromium");
        assumeTrue(Files.isExecutable(program), "chromium is not installed: ./dev deps");
        Path profile = Files.createDirectory(folder.resolve("profile"));
        List<String> line =
                new ArrayList<>(
                        List.of(
                                program.toString(),
                                "--headless",
                                "--disable-gpu",
                                "--disable-quic",
                                "--disable-background-networking",
                                "--disable-component-update",
                                "--disable-sync",
                                "--no-first-run",
                                "--window-size=1200,850",
                                "--user-data-dir=" + profile,
                                "--remote-debugging-port=0"));
        if (System.getProperty("user.name").equals("root")) {
            line.add("--no-sandbox"); // which it refuses to be root with
        }
        line.add("about:blank");
        Process process =
                new ProcessBuilder(line)
                        .redirectErrorStream(true)
                        .redirectOutput(folder.resolve("chromium.log").toFile())
                        .start();
        Path port = profile.resolve("DevToolsActivePort");
        List<String> words =
                Awaitility.await("Chromium's start")
                        .failFast("see chromium.log", () -> !process.isAlive())
                        .until(
                                () ->
                                        Files.exists(port)
                                                ? Files.readAllLines(port)
                                                : List.<String>of(),
                                lines -> lines.size() == 2);
        BlockingQueue<String> answers = new LinkedBlockingQueue<>();
        WebSocket socket =
                HttpClient.newHttpClient()
                        .newWebSocketBuilder()
                        .buildAsync(
                                URI.create(
                                        "ws://127.0.0.1:%s%s"
                                                .formatted(words.get(0), words.get(1))),
                                new Listener(answers))
                        .join();
        return new Browser(process, socket, answers);
    }

    /** Puts whole messages into a queue. */
    private static final class Listener implements WebSocket.Listener {
        private final BlockingQueue<String> answers;
        private final StringBuilder text = new StringBuilder();

        Listener(BlockingQueue<String> answers) {
            this.answers = answers;
        }

        @Override
        public @Nullable CompletionStage<?> onText(
                WebSocket socket, CharSequence part, boolean last) {
            text.append(part);
            if (last) {
                answers.add(text.toString());
                text.setLength(0);
            }
            socket.request(1);
            return null;
        }
    }

    private Map<?, ?> send(@Nullable String to, String method, Map<String, ?> parameters)
            throws Exception {
        long id = ++last;
        Map<String, Object> message = new LinkedHashMap<>();
        message.put("id", id);
        message.put("method", method);
        message.put("params", parameters);
        if (to != null) {
            message.put("sessionId", to);
        }
        socket.sendText(Json.write(message), true).join();
        while (true) {
            String answer = Objects.requireNonNull(answers.poll(5, TimeUnit.MINUTES), method);
            if (Json.parse(answer) instanceof Map<?, ?> said
                    && Objects.equals(said.get("id"), id)) {
                if (said.get("result") instanceof Map<?, ?> result) {
                    return result;
                }
                throw new IllegalStateException(answer);
            }
        }
    }

    public void open(String url) throws Exception {
        send(session, "Page.navigate", Map.of("url", url));
    }

    /** The value of an expression of JavaScript, as text; that of a promise if it is one. */
    public String value(String expression) throws Exception {
        Map<?, ?> result =
                send(
                        session,
                        "Runtime.evaluate",
                        Map.of(
                                "expression",
                                "String(" + expression + ")",
                                "awaitPromise",
                                true,
                                "userGesture",
                                true));
        return String.valueOf(
                ((Map<?, ?>) Objects.requireNonNull(result.get("result"))).get("value"));
    }

    /** Waits until an expression is true. */
    public void await(String expression) throws Exception {
        try {
            Awaitility.await()
                    .until(() ->
                            value(
                                            "(() => { try { return "
                                                    + expression
                                                    + "; } catch { return false; } })()")
                                    .equals("true"));
        } catch (ConditionTimeoutException e) {
            throw new AssertionError(
                    "never true: %s; the page shows:%n%s"
                            .formatted(expression, value("document.body.innerText")),
                    e);
        }
    }

    /** Waits until the first element that matches a selector contains a text. */
    public void awaitText(String selector, String text) throws Exception {
        await(
                "document.querySelector(%s).textContent.includes(%s)"
                        .formatted(Json.write(selector), Json.write(text)));
    }

    /** Waits for the field with this name, and changes its value. */
    public void fill(String name, String text) throws Exception {
        String field = "[...document.getElementsByName('%s')].at(-1)".formatted(name);
        await(field + " !== undefined");
        value(field + ".value = " + Json.write(text));
        value(
                "['input', 'change'].map(type => %s.dispatchEvent(new Event(type)))"
                        .formatted(field));
    }

    /** Presses the button with this text. */
    public void press(String text) throws Exception {
        String button =
                "[...document.querySelectorAll('button')].filter(b => b.textContent === '%s').at(-1)"
                        .formatted(text);
        await("%1$s !== undefined && !%1$s.disabled && !%1$s.ariaDisabled".formatted(button));
        value(button + ".click()");
    }

    /** Opens a dialog, fills its fields, which are pairs of name and value, and submits it. */
    public void submit(String opener, String verb, String... fields) throws Exception {
        press(opener);
        await("document.querySelector('dialog[open]') !== null");
        for (int i = 0; i < fields.length; i += 2) {
            fill(fields[i], fields[i + 1]);
        }
        press(verb);
    }

    /** Waits until a dialog has closed or failed, and returns its error; empty for none. */
    public String formError() throws Exception {
        await("!document.querySelector('dialog') || !!document.querySelector('dialog p.bad')");
        return value("document.querySelector('dialog p.bad')?.textContent ?? ''");
    }

    /** Types into what has the focus, and Enter. */
    public void type(String line) throws Exception {
        send(session, "Input.insertText", Map.of("text", line));
        Map<String, Object> enter = new LinkedHashMap<>();
        enter.put("type", "keyDown");
        enter.put("key", "Enter");
        enter.put("code", "Enter");
        enter.put("windowsVirtualKeyCode", 13);
        enter.put("text", "\r");
        send(session, "Input.dispatchKeyEvent", enter);
        enter.put("type", "keyUp");
        send(session, "Input.dispatchKeyEvent", enter);
    }

    /**
     * Presses and releases keys as a keyboard does: small letters, digits, space, minus and Enter.
     */
    public void pressKeys(String text) throws Exception {
        for (char c : text.toCharArray()) {
            String code =
                    switch (c) {
                        case '\n' -> "Enter";
                        case ' ' -> "Space";
                        case '-' -> "Minus";
                        default ->
                                Character.isDigit(c)
                                        ? "Digit" + c
                                        : "Key" + Character.toUpperCase(c);
                    };
            for (String type : List.of("keyDown", "keyUp")) {
                send(
                        session,
                        "Input.dispatchKeyEvent",
                        Map.of("type", type, "code", code, "key", c == '\n' ? code : "" + c));
            }
        }
    }

    /** Gives the page a window of so many CSS pixels. */
    void resize(int width, int height) throws Exception {
        send(
                session,
                "Emulation.setDeviceMetricsOverride",
                Map.of("width", width, "height", height, "deviceScaleFactor", 1, "mobile", false));
    }

    /** What is to be seen, as a PNG. */
    public byte[] picture() throws Exception {
        Object data = send(session, "Page.captureScreenshot", Map.of()).get("data");
        return Base64.getDecoder().decode(String.valueOf(data));
    }

    @Override
    public void close() {
        process.destroy();
        process.onExit().join();
    }
}
