#!/bin/bash
# The server's command, as the database's user. Before its first start it makes the database that the
# variables POSTGRES_DB, POSTGRES_USER and POSTGRES_PASSWORD name, and runs the scripts for it.
set -euo pipefail
user=${POSTGRES_USER:-postgres}
database=${POSTGRES_DB:-$user}
server() { setpriv --reuid=postgres --regid=postgres --init-groups "$@"; }

install -d -o postgres -g postgres /run/postgresql
if [ ! -e "$PGDATA/PG_VERSION" ]; then
    install -d -o postgres -g postgres -m 700 "$PGDATA"
    password=$(mktemp)
    echo "${POSTGRES_PASSWORD:?is to be set}" >"$password"
    chown postgres "$password"
    server initdb --auth=scram-sha-256 --username="$user" --pwfile="$password"
    rm "$password"
    echo "listen_addresses = '*'" >>"$PGDATA/postgresql.conf"
    echo 'host all all all scram-sha-256' >>"$PGDATA/pg_hba.conf"

    # Until all is there nobody outside is to see it.
    server pg_ctl start -w -o '-c listen_addresses='
    export PGUSER=$user PGPASSWORD=$POSTGRES_PASSWORD
    [ "$database" = postgres ] || createdb "$database"
    for script in /docker-entrypoint-initdb.d/*.sql; do
        [ ! -e "$script" ] || psql --set=ON_ERROR_STOP=1 --dbname="$database" --file="$script"
    done
    server pg_ctl stop -w
    unset PGUSER PGPASSWORD
fi
exec setpriv --reuid=postgres --regid=postgres --init-groups "$@"
