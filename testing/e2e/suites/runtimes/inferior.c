/* The program that session.gdb debugs. It computes for a while before each event, so that the event
 * happens in code that is hot. */
#include <stdio.h>

volatile unsigned long written, read_once = 7;

unsigned long spin(unsigned long x, long rounds) {
    for (long i = 0; i < rounds; i++) {
        x = x * 6364136223846793005UL + 1;
        if (i == 450000) {
            written = x;
        }
    }
    return x;
}

unsigned long stage(int number, unsigned long x) {
    x = spin(x + number, 500000);
    return number == 4 ? x + read_once : x;
}

int main(void) {
    unsigned long x = 1;
    for (int number = 1; number <= 6; number++) {
        x = stage(number, x);
    }
    printf("result %lu\n", x);
    return 0;
}
