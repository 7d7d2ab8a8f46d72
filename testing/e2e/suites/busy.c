// A guest's work that migrations must not disturb, for BusyMigrationTest.
//   busy echo                  returns what each connection to port 5000 sends
//   busy work PEER HOST PORT   does that too, and until /stop exists:
//     - two threads compute hash chains over 4 MiB each, which they rewrite all the time,
//     - one writes synced records to /records and reads earlier ones back, both without the page cache,
//     - two send numbers to echo servers, at PEER:5000 and HOST:PORT, and compare what returns.
// All lines of output are numbered. The status is 42 if nothing was wrong.
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <netinet/tcp.h>
#include <pthread.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

enum { WORDS = 512, PAGES = 1024, STEPS = 1024, SLOTS = 2048, PORT = 5000, BLOCKS_PER_LINE = 32, PAUSE_MICROS = 5000 };

typedef struct {
    _Alignas(4096) uint64_t words[WORDS];
} page;

typedef struct {
    const char *name, *address;
    int port;
} server;

static atomic_bool stopping;

static void say(const char *format, ...) {
    static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
    static unsigned long number;
    va_list arguments;
    va_start(arguments, format);
    pthread_mutex_lock(&lock);
    printf("%lu ", ++number);
    vprintf(format, arguments);
    printf("\n");
    fflush(stdout);
    pthread_mutex_unlock(&lock);
    va_end(arguments);
}

static void require(int condition, const char *who, const char *what) {
    if (!condition) {
        say("FAILED %s: %s (%s)", who, what, strerror(errno));
        exit(1);
    }
}

static uint64_t mix(uint64_t x) {
    x = (x ^ x >> 29) * 6364136223846793005u + 1442695040888963407u;
    return x ^ x >> 32;
}

static void fill(page *target, uint64_t seed) {
    for (int i = 0; i < WORDS; i++) target->words[i] = seed * (2 * i + 1) + i;
}

static int holds(const page *actual, uint64_t seed) {
    page expected;
    fill(&expected, seed);
    return memcmp(actual, &expected, sizeof expected) == 0;
}

// Each step depends on every word of a page, so one stale word changes all later lines.
static void *chain(void *argument) {
    static page memory[2][PAGES];
    uintptr_t which = (uintptr_t)argument;
    uint64_t hash = which + 1;
    while (!stopping) {
        for (int step = 0; step < STEPS; step++) {
            page *next = &memory[which][hash % PAGES];
            for (int i = 0; i < WORDS; i++) hash = hash * 31 + next->words[i];
            hash = mix(hash);
            fill(next, hash);
        }
        say("chain%lu %016lx", which, hash);
    }
    return NULL;
}

static void check_record(int file, uint64_t number) {
    page record;
    require(pread(file, &record, sizeof record, number % SLOTS * sizeof record) == sizeof record, "disk", "read");
    require(holds(&record, mix(number)), "disk", "a record differs");
}

static void *disk(void *unused) {
    int file = open("/records", O_RDWR | O_CREAT | O_DIRECT | O_DSYNC, 0600);
    require(file >= 0, "disk", "open");
    uint64_t count = 0;
    for (page record; !stopping; usleep(PAUSE_MICROS)) {
        fill(&record, mix(count));
        require(pwrite(file, &record, sizeof record, count % SLOTS * sizeof record) == sizeof record, "disk", "write");
        count++;
        check_record(file, count - 1 - mix(count) % (count < SLOTS ? count : SLOTS));
        if (count % BLOCKS_PER_LINE == 0) say("disk %lu", count);
    }
    for (uint64_t number = count < SLOTS ? 0 : count - SLOTS; number < count; number++) check_record(file, number);
    return unused;
}

static void *stream(void *argument) {
    const server *to = argument;
    struct sockaddr_in address = {AF_INET, htons(to->port), {inet_addr(to->address)}, {0}};
    int connection = socket(AF_INET, SOCK_STREAM, 0), on = 1;
    setsockopt(connection, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
    require(connect(connection, (struct sockaddr *)&address, sizeof address) == 0, to->name, "connect");
    page block;
    for (uint64_t count = 1; !stopping; count++, usleep(PAUSE_MICROS)) {
        fill(&block, mix(count));
        require(send(connection, &block, sizeof block, MSG_NOSIGNAL) == sizeof block, to->name, "send");
        memset(&block, 0, sizeof block);
        require(recv(connection, &block, sizeof block, MSG_WAITALL) == sizeof block, to->name, "receive");
        require(holds(&block, mix(count)), to->name, "a block differs");
        if (count % BLOCKS_PER_LINE == 0) say("%s %lu", to->name, count);
    }
    close(connection);
    return NULL;
}

// Serves one connection after another.
static void *echo(void *unused) {
    struct sockaddr_in address = {AF_INET, htons(PORT), {INADDR_ANY}, {0}};
    int listener = socket(AF_INET, SOCK_STREAM, 0), on = 1;
    require(bind(listener, (struct sockaddr *)&address, sizeof address) == 0 && listen(listener, 4) == 0, "echo", "listen");
    say("listening");
    for (int connection; (connection = accept(listener, NULL, NULL)) >= 0; close(connection)) {
        setsockopt(connection, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
        char bytes[1 << 14];
        ssize_t n;
        while ((n = read(connection, bytes, sizeof bytes)) > 0 && send(connection, bytes, n, MSG_NOSIGNAL) == n) {}
    }
    return unused;
}

int main(int count, char **arguments) {
    if (count != 5) {
        echo(NULL);
        return 1;
    }
    server peer = {"peer", arguments[2], PORT}, host = {"host", arguments[3], atoi(arguments[4])};
    pthread_t listener, workers[5];
    pthread_create(&listener, NULL, echo, NULL);
    pthread_create(&workers[0], NULL, chain, (void *)0);
    pthread_create(&workers[1], NULL, chain, (void *)1);
    pthread_create(&workers[2], NULL, disk, NULL);
    pthread_create(&workers[3], NULL, stream, &peer);
    pthread_create(&workers[4], NULL, stream, &host);
    while (access("/stop", F_OK) != 0) usleep(100000);
    stopping = 1;
    for (int i = 0; i < 5; i++) pthread_join(workers[i], NULL);
    say("done");
    return 42;
}
