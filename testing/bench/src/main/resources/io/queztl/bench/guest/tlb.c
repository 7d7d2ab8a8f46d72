/* tlb PAGES ROUNDS [switch]: each round writes to a byte of each page. With "switch", two processes
 * do that, and wait for each other after each round. */
#include <stdio.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

/* A page and a cache line, so that the bytes do not compete for one set of the cache. */
#define STRIDE 4160

int main(int argc, char **argv) {
    if (argc < 3) {
        return 2;
    }
    long pages = atol(argv[1]), rounds = atol(argv[2]), sum = 0;
    int switching = argc > 3, up[2], down[2], status = 0;
    volatile unsigned char *memory = calloc(pages, STRIDE);
    if (!memory || pipe(up) || pipe(down)) {
        return 1;
    }
    pid_t child = switching ? fork() : 1;
    if (child < 0) {
        return 1;
    }
    int out = child ? down[1] : up[1], in = child ? up[0] : down[0];
    for (char token = 0; rounds > 0; rounds--) {
        for (long i = 0; i < pages; i++) {
            memory[i * STRIDE]++;
        }
        if (switching && (write(out, &token, 1) != 1 || read(in, &token, 1) != 1)) {
            return 1;
        }
    }
    for (long i = 0; i < pages; i++) {
        sum += memory[i * STRIDE];
    }
    printf("%ld\n", sum);
    if (switching && child) {
        wait(&status);
    }
    return status != 0;
}
