#!/bin/bash
# client.sh NAME HOST: waits for a server of server.sh, stores its host's name in it, and prints all that it then has.
set -euo pipefail
host=$2

retry() {
    until "$@" >&2; do
        [ $SECONDS -lt 900 ]
        sleep 3
    done
}

case $1 in
    kafka)
        retry kcat -b "$host" -L
        echo "$host" | kcat -b "$host" -P -t test -m 300 -X message.timeout.ms=300000
        timeout 300 kcat -b "$host" -C -t test -m 300 -e -q
        ;;
    mongodb)
        # A client of a replica set goes on to the names that the set announces.
        /opt/mongodb/bin/python -c 'import pymongo, sys
rows = pymongo.MongoClient(sys.argv[1], replicaSet="rs", serverSelectionTimeoutMS=900000).test.rows
rows.insert_one({"host": sys.argv[1]})
print(*(row["host"] for row in rows.find()))' "$host"
        ;;
    rabbitmq)
        retry amqp-declare-queue -s "$host" -q test
        amqp-publish -s "$host" -r test -b "$host"
        timeout 300 amqp-consume -s "$host" -q test -c 1 cat
        ;;
    mariadb)
        retry mariadb -h "$host" -u test -e 'DO 1'
        mariadb -h "$host" -u test -N test -e "CREATE TABLE t (host TEXT); INSERT INTO t VALUES ('$host'); SELECT * FROM t"
        ;;
esac
