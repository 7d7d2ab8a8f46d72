package io.queztl.api.request;

import io.queztl.api.spec.ImageReference;
import io.queztl.base.json.Json;

/**
 * The limits of both APIs. {@code docs/reference/limits.md} and {@code x-limits} in {@code
 * openapi.json} explain each under its name in lower case; a test keeps all three equal.
 */
public enum Limit {
    ACTIVE_CONNECTIONS(1024),
    WAITING_CONNECTIONS(1024),
    HEADER_SECONDS(30),
    BODY_SECONDS(120),
    TCP_IDLE_SECONDS(30),
    SOCKET_IDLE_SECONDS(600),
    REST_HEADER_BYTES(16 << 10),
    DOCKER_HEADER_BYTES(256 << 10),
    DOCKER_HEADERS(200),
    QUERY_PARAMETERS(1000),
    BODY_BYTES(16 << 20),
    SMALL_BODY_BYTES(64 << 10),
    BUFFERED_BODY_BYTES(64 << 20),
    JSON_DEPTH(Json.MAX_DEPTH),
    JSON_VALUES(100_000),
    LABEL_BYTES(512 << 10),
    // The stores' patterns for names enforce these two.
    NAME_CHARACTERS(63),
    VOLUME_NAME_CHARACTERS(128),
    IMAGE_NAME_CHARACTERS(ImageReference.MAX_NAME),
    IDEMPOTENCY_KEY_CHARACTERS(200),
    WEBSOCKET_MESSAGE_BYTES(1 << 20),
    EXEC_OUTPUT_BYTES(16 << 20),
    ARCHIVE_MEMBERS(20_000),
    ARCHIVE_DOCUMENT_BYTES(4 << 20),
    REMOTE_CONTEXT_MEBIBYTES(4 << 10),
    DOWNLOAD_MEBIBYTES(128 << 10);

    private final int value;

    Limit(int value) {
        this.value = value;
    }

    /** The most that is accepted, in the unit that the name ends with. */
    public int value() {
        return value;
    }

    /** Refuses a query string with more than {@link #QUERY_PARAMETERS}, before it is parsed. */
    public static void checkQuery(String query) throws RequestException {
        if (query.chars().filter(c -> c == '&').count() >= QUERY_PARAMETERS.value) {
            throw new RequestException(
                    400, "the URL has more than %d parameters.".formatted(QUERY_PARAMETERS.value));
        }
    }
}
