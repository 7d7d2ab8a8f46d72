#!/bin/sh
# Deletes the class files that edits have outdated; --all deletes all. After it, Maven may compile
# only what is missing (-Dqueztl.stale). Needs JAVA_HOME.
set -eu
cd "$(dirname "$0")/.."
copies=target/compiled
sources='pom.xml vm/*/pom.xml service/*/pom.xml frontends/*/pom.xml testing/*/pom.xml
    vm/*/src/*/java service/*/src/*/java frontends/*/src/*/java testing/*/src/*/java'
mkdir -p target
touch $copies.next
if [ "${1:-}" != --all ] && [ -f $copies.time ]; then
    # shellcheck disable=SC2086
    newer=$(find $sources -newer $copies.time 2>&1 | head -n 1)
    if [ -z "$newer" ] || "$JAVA_HOME/bin/java" -XX:+UseSerialGC -XX:TieredStopAtLevel=1 scripts/StaleClasses.java; then
        # Ratis is merged again if its replaced class is to be compiled.
        class=service/ratis/target/classes/org/apache/ratis/util/AtomicFileOutputStream.class
        [ -z "$(find service/ratis/src/main/java -name '*.java' -newer $class 2>&1)" ] || rm -f service/ratis/target/*.jar
        mv $copies.next $copies.time
        exit
    fi
fi
rm -rf $copies.time $copies ./*/*/target/classes ./*/*/target/test-classes ./*/*/target/*.jar
mkdir $copies
# shellcheck disable=SC2086
tar -cf - $sources | tar -xf - -C $copies
mv $copies.next $copies.time
