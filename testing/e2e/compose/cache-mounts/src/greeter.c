#include <stdio.h>
#include <unistd.h>

extern const char *greeting;

int main(void) {
    printf("%s, user %d\n", greeting, getuid());
    return 0;
}
