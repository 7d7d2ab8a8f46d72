#!/bin/sh
# Writes the generated pages of docs/reference from the sources and the jars in target/dist. With
# --check, it fails if they are outdated instead. Needs JAVA_HOME.
set -eu
cd "$(dirname "$0")/.."
# Running the generator from its sources spares a build of the other modules in testing/.
exec "$JAVA_HOME/bin/java" -XX:+UseSerialGC -XX:TieredStopAtLevel=1 --enable-native-access=ALL-UNNAMED \
    -cp 'target/dist/*:target/dist/daemon/*' testing/manual/src/main/java/io/queztl/manual/Reference.java "$@"
