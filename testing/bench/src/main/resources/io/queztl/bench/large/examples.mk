# The example programs of zlib, and some of the stb libraries.
VPATH = /usr/share/doc/zlib1g-dev/examples /usr/include/stb
CFLAGS = -O2 -w
LDLIBS = -lz
PROGRAMS = enough example fitblk gun gzappend gzjoin gznorm minigzip zpipe

all: stb_ds.o stb_perlin.o stb_rect_pack.o gzlog.o zran.o $(PROGRAMS)

stb_%.o: stb_%.h
	$(CC) $(CFLAGS) -x c -DSTB_$(shell echo $* | tr a-z A-Z)_IMPLEMENTATION -c $< -o $@
