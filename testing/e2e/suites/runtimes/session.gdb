set print inferior-events off
break stage if number == 2
run
delete

# A breakpoint in a loop that has run already, and single steps from there.
tbreak inferior.c:9
continue
stepi 25
print $pc
print x
next 5
print i

watch written
continue
continue
delete

rwatch read_once
continue
delete

hbreak stage
continue
backtrace
print spin(5, 1000000)
delete
set var x = 99
finish
continue
