// What a machine that is put down and picked up must not disturb, for MomentsTest. Each prints a line now and
// then that can only be right if all before were; the host runs the same program to know them.
//   moments chain SEED        a hash whose state is in vector and x87 registers, and in 4 MiB of memory
//   moments stream ADDRESS    sends numbers to port 5000 there and reads what comes back for them
//   moments echo              answers that
//   moments talk ADDRESS PORT, moments serve
//                             the same, but each connection may end anywhere, and then there is a next one
#include <arpa/inet.h>
#include <errno.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#pragma GCC diagnostic ignored "-Wpsabi"

typedef uint64_t vector __attribute__((vector_size(32)));

enum { VECTORS = 1 << 17, STEPS = 1 << 15, PORT = 5000, BLOCK = 1 << 13 };

static vector memory[VECTORS];

// Inlined, as compilers do not agree on how a vector of this size is passed.
static inline __attribute__((always_inline)) vector turn(vector v, int by) { return v << by | v >> (64 - by); }

// Twice in the program: a CPU with AVX2 takes 256 bits at once. The results are the same.
__attribute__((target_clones("avx2", "default"))) static void steps(vector state[4], double *d, long double *x) {
    vector a = state[0], b = state[1], c = state[2], e = state[3];
    double half = *d;
    long double full = *x;
    for (int i = 0; i < STEPS; i++) {
        vector *place = memory + (a[0] ^ b[1]) % VECTORS;
        a = turn(a + *place, 23) ^ c;
        b = turn(b + a, 37) ^ e;
        c = turn(c + b, 11) + (vector){i, i, i, i};
        e = turn(e ^ a, 51) + c;
        half = half / 3 + (double)(a[2] >> 12);
        full = full / 7 + (long double)(b[3] >> 1);
        uint64_t bits;
        memcpy(&bits, &half, sizeof bits);
        *place = e ^ (vector){bits, (uint64_t)full, bits, 0};
    }
    state[0] = a, state[1] = b, state[2] = c, state[3] = e;
    *d = half;
    *x = full;
}

static void say(const char *what, long number, uint64_t hash) {
    char line[100];
    int bytes = snprintf(line, sizeof line, "%s %ld %016lx\n", what, number, hash);
    // In one piece, since others print, too.
    if (write(1, line, bytes) != bytes) {
        exit(1);
    }
}

static void chain(const char *seed) {
    char name[32];
    snprintf(name, sizeof name, "chain%s", seed);
    uint64_t s = strtoul(seed, NULL, 10);
    vector state[4] = {{s, 1, 2, 3}, {4, s, 5, 6}, {7, 8, s, 9}, {10, 11, 12, s}};
    double d = 1;
    long double x = 1;
    for (long round = 1;; round++) {
        steps(state, &d, &x);
        if (round % 8 == 0) {
            vector all = state[0] ^ turn(state[1], 1) ^ turn(state[2], 2) ^ turn(state[3], 3);
            say(name, round, all[0] ^ turn(all, 7)[1] ^ turn(all, 17)[2] ^ turn(all, 29)[3]);
        }
    }
}

static uint64_t next(uint64_t n) {
    n ^= n << 13;
    n ^= n >> 7;
    return n ^ n << 17;
}

static uint64_t block[BLOCK];

// Sends or receives the block; returns how many bytes there were before the connection ended, if it may.
static size_t move(int s, int out, int ends) {
    char *data = (char *)block;
    size_t done = 0;
    while (done < sizeof block) {
        size_t left = sizeof block - done;
        ssize_t n = out ? send(s, data + done, left, MSG_NOSIGNAL) : recv(s, data + done, left, 0);
        // Closed or reset: any other end is a fault.
        if (n == 0 || (n < 0 && (errno == ECONNRESET || errno == EPIPE))) {
            if (ends) {
                break;
            }
        }
        if (n <= 0) {
            perror(out ? "wrong: send" : "wrong: receive");
            exit(1);
        }
        done += n;
    }
    return done;
}

// As many whole numbers as there are bytes for must follow one another, the first of them another one.
static void check(uint64_t before, size_t first, size_t bytes, long round) {
    for (size_t i = first; i < bytes / sizeof *block; i++) {
        before = next(before);
        if (block[i] != before) {
            say("wrong", round, block[i]);
            exit(1);
        }
    }
}

static int reach(const struct sockaddr_in *at) {
    for (;;) {
        int s = socket(AF_INET, SOCK_STREAM, 0);
        if (connect(s, (const struct sockaddr *)at, sizeof *at) == 0) {
            return s;
        }
        close(s);
        sleep(1);
    }
}

// Each block goes out and comes back with every number followed by its successor. If the connection may end, the
// block goes out again on the next one.
static void stream(const struct sockaddr_in *at, int ends) {
    int s = reach(at);
    uint64_t first = 1;
    for (long round = 1;;) {
        uint64_t n = first;
        for (int i = 0; i < BLOCK; i++, n = next(n)) {
            block[i] = n;
        }
        size_t back = move(s, 1, ends) == sizeof block ? move(s, 0, ends) : 0;
        check(first, 0, back, round);
        if (back < sizeof block) {
            close(s);
            s = reach(at);
            continue;
        }
        first = n;
        if (round % 8 == 0) {
            say("stream", round, n);
        }
        round++;
    }
}

// Returns when the connection has ended. What it brought must be one row of numbers.
static void answer(int s, int ends) {
    uint64_t last = 0;
    for (long round = 1;; round++) {
        size_t bytes = move(s, 0, ends);
        check(round == 1 ? block[0] : last, round == 1, bytes, round);
        if (bytes < sizeof block) {
            return;
        }
        last = block[BLOCK - 1];
        for (int i = 0; i < BLOCK; i++) {
            block[i] = next(block[i]);
        }
        if (move(s, 1, ends) < sizeof block) {
            return;
        }
    }
}

int main(int argc, char **argv) {
    struct sockaddr_in at = {.sin_family = AF_INET, .sin_port = htons(PORT)};
    if (argc == 3 && strcmp(argv[1], "chain") == 0) {
        chain(argv[2]);
    }
    int talks = argc == 4 && strcmp(argv[1], "talk") == 0;
    if (talks) {
        at.sin_port = htons(atoi(argv[3]));
    }
    if ((talks || (argc == 3 && strcmp(argv[1], "stream") == 0)) && inet_pton(AF_INET, argv[2], &at.sin_addr) == 1) {
        stream(&at, talks);
    }
    int serves = argc == 2 && strcmp(argv[1], "serve") == 0;
    int s = socket(AF_INET, SOCK_STREAM, 0);
    if ((serves || (argc == 2 && strcmp(argv[1], "echo") == 0)) && bind(s, (struct sockaddr *)&at, sizeof at) == 0 &&
        listen(s, 1) == 0) {
        do {
            int c = accept(s, NULL, NULL);
            answer(c, serves);
            close(c);
        } while (serves);
    }
    perror("moments");
    return 2;
}
