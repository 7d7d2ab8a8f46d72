package io.queztl.gpu.opencl;

/** The requests, in the order of their numbers from 1 on (docs/formats/compute.md). */
enum Operation {
    HELLO(Place.DEVICE),
    ALLOCATE(Place.DEVICE),
    FREE(Place.CALLER),
    WRITE(Place.CALLER),
    READ(Place.CALLER),
    COPY(Place.DEVICE),
    FILL(Place.DEVICE),
    COMPILE(Place.COMPILER),
    LINK(Place.COMPILER),
    LOAD(Place.DEVICE),
    UNLOAD(Place.CALLER),
    RUN(Place.DEVICE);

    /** Where a request is served. */
    enum Place {
        /** At once, on the thread that delivers it. */
        CALLER,
        /** On a worker, and not while the machine is paused. */
        DEVICE,
        /** On a worker; it changes nothing, so a restored session repeats it. */
        COMPILER
    }

    private static final Operation[] ALL = values();

    final Place place;

    Operation(Place place) {
        this.place = place;
    }

    int number() {
        return ordinal() + 1;
    }

    static Operation of(int number) {
        Refusal.require(number >= 1 && number <= ALL.length, Status.INVALID_OPERATION);
        return ALL[number - 1];
    }
}
