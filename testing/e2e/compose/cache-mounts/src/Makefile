CC = tcc
VPATH = /src

greeter: greeter.o greeting.o
