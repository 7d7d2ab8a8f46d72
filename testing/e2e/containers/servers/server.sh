#!/bin/bash
# server.sh NAME: runs a server in a container of archive.sh. Each announces the host name that it finds.
set -euo pipefail
case $1 in
    kafka)
        cat >/tmp/server.properties <<END
process.roles=broker,controller
node.id=1
listeners=PLAINTEXT://:9092,CONTROLLER://localhost:9093
advertised.listeners=PLAINTEXT://$(uname -n):9092
controller.listener.names=CONTROLLER
controller.quorum.voters=1@localhost:9093
offsets.topic.replication.factor=1
log.dirs=/data/kafka
END
        export CLASSPATH='/opt/kafka/*'
        java kafka.tools.StorageTool format -t AAAAAAAAAAAAAAAAAAAAAg -c /tmp/server.properties
        exec java -Xmx512m kafka.Kafka /tmp/server.properties
        ;;
    mongodb)
        /opt/mongodb/bin/python -c 'import pymongo
pymongo.MongoClient(directConnection=True, serverSelectionTimeoutMS=600000).admin.command("replSetInitiate")' &
        exec /opt/mongodb/bin/mongod --replSet rs --bind_ip_all --dbpath /data
        ;;
    rabbitmq)
        echo 'loopback_users = none' >/etc/rabbitmq/rabbitmq.conf
        HOME=/data RABBITMQ_MNESIA_BASE=/data RABBITMQ_LOGS=- exec /usr/lib/rabbitmq/bin/rabbitmq-server
        ;;
    mariadb)
        mariadb-install-db --no-defaults --user=root --datadir=/data --skip-test-db
        printf '%s;\n' 'CREATE DATABASE test' 'CREATE USER test' 'GRANT ALL ON test.* TO test' >/tmp/init.sql
        exec mariadbd --no-defaults --user=root --datadir=/data --socket=/tmp/socket --init-file=/tmp/init.sql --skip-name-resolve
        ;;
esac
