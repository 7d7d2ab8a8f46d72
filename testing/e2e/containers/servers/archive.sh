#!/bin/bash
# archive.sh FILE: writes a tar archive of Debian with Kafka, MongoDB, RabbitMQ, MariaDB, and a client for each.
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
chmod 755 "$work"

"$here/../../../../mvnw" -q -f "$here/pom.xml" org.apache.maven.plugins:maven-dependency-plugin:3.11.0:copy-dependencies \
    -DoutputDirectory="$work/opt/kafka" -DmarkersDirectory="$work/markers"
micromamba create -q -y --always-copy -p "$work/opt/mongodb" --override-channels -c conda-forge mongodb pymongo
# The packages' own scripts make a database, which the containers are to make when they start.
# shellcheck disable=SC2016 # mmdebstrap sets $1 for its hook
mmdebstrap --quiet --variant=essential --format=tar \
    --include=mariadb-server,rabbitmq-server,amqp-tools,openjdk-17-jre-headless,kcat \
    --dpkgopt='path-exclude=/usr/share/doc/*' --dpkgopt='path-exclude=/usr/share/locale/*' \
    --customize-hook='rm -rf "$1"/var/lib/mysql/*' --customize-hook="sync-in $work/opt /opt" \
    bookworm "$1"
