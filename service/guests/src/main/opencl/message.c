/* Requests and replies: docs/formats/compute.md. */
#include "driver.h"

#define MOST_FIELD_BYTES (32u << 20)

struct header {
    int32_t code; /* the operation, or the status */
    uint32_t field_bytes;
    uint64_t data_bytes;
};

static char *extend(struct bytes *to, size_t size)
{
    if (!to->failed && (!to->data || size > to->room - to->size)) {
        size_t room = 2 * to->size + size + 128;
        char *larger = realloc(to->data, room);
        if (larger) to->data = larger, to->room = room;
        to->failed = !larger;
    }
    if (to->failed) return NULL;
    to->size += size;
    return to->data + to->size - size;
}

void put(struct bytes *to, const void *data, size_t size)
{
    char *place = extend(to, size);
    if (place && size) memcpy(place, data, size);
}

void put32(struct bytes *to, uint32_t value) { put(to, &value, sizeof value); }
void put64(struct bytes *to, uint64_t value) { put(to, &value, sizeof value); }
void put_text(struct bytes *to, const char *text) { put_block(to, text, strlen(text)); }

void put_block(struct bytes *to, const void *data, size_t size)
{
    put32(to, size);
    put(to, data, size);
}

static const char *take(struct bytes *from, size_t size)
{
    if (size > from->size - from->position) from->failed = 1;
    if (from->failed) return NULL;
    from->position += size;
    return from->data + from->position - size;
}

static uint64_t get(struct bytes *from, size_t size)
{
    uint64_t value = 0;
    const char *place = take(from, size);
    if (place) memcpy(&value, place, size);
    return value;
}

uint32_t get32(struct bytes *from) { return get(from, 4); }
uint64_t get64(struct bytes *from) { return get(from, 8); }

const char *get_block(struct bytes *from, size_t *size)
{
    const char *place = take(from, *size = get32(from));
    if (!place) *size = 0;
    return place ? place : "";
}

const char *get_text(struct bytes *from)
{
    size_t size;
    const char *text = get_block(from, &size);
    return size && !text[size - 1] ? text : "";
}

void clear(struct bytes *bytes)
{
    free(bytes->data);
    *bytes = (struct bytes){0};
}

struct bytes request(enum operation operation)
{
    struct bytes fields = {0};
    put(&fields, &(struct header){.code = operation}, sizeof(struct header));
    return fields;
}

/* Once a message has been cut short, the stream is of no more use. */
static int broken;

static cl_int exchange(struct bytes *fields, struct bytes *reply, void *data, size_t size)
{
    REQUIRE(!broken, CL_OUT_OF_RESOURCES);
    REQUIRE(!fields->failed && fields->size <= MOST_FIELD_BYTES, CL_OUT_OF_HOST_MEMORY);
    struct header *sent = (struct header *)fields->data, got;
    sent->field_bytes = fields->size - sizeof *sent;
    sent->data_bytes = sent->code == WRITE ? size : 0;
    broken = !transport_send(sent, fields->size, data, sent->data_bytes) ||
             !transport_receive(&got, sizeof got) || !extend(reply, got.field_bytes) ||
             !transport_receive(reply->data, got.field_bytes) || got.data_bytes > size ||
             !transport_receive(data, got.data_bytes);
    return broken ? CL_OUT_OF_RESOURCES : got.code;
}

cl_int ask_with_data(struct bytes *fields, struct bytes *reply, void *data, size_t size)
{
    struct bytes unread = {0};
    cl_int status = exchange(fields, reply ? reply : &unread, data, size);
    clear(fields);
    clear(&unread);
    return status;
}

cl_int ask(struct bytes *fields, struct bytes *reply)
{
    return ask_with_data(fields, reply, NULL, 0);
}
