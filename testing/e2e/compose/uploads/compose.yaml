# PostgreSQL, a worker that needs it at once, and a web server that shares a volume with the worker.
services:
  db:
    image: postgres:15
    environment: {POSTGRES_PASSWORD: secret}
    volumes: [tables:/var/lib/postgresql/data]
    healthcheck: {test: pg_isready -h 127.0.0.1, interval: 2s, retries: 200}
  worker:
    image: debian:12
    command:
      - sh
      - -c
      - psql -Atc "SELECT count(*) || ' tables' FROM pg_stat_user_tables" >>/uploads/starts 2>&1; exec sleep infinity
    environment: {PGHOST: db, PGUSER: postgres, PGPASSWORD: secret}
    volumes: [uploads:/uploads]
    healthcheck: {test: test -s /uploads/starts, interval: 2s, retries: 200}
    depends_on:
      db: {condition: service_healthy}
  web:
    image: debian:12
    command: python3 -m http.server -d /uploads
    ports: ["127.0.0.1::8000"]
    volumes: [uploads:/uploads]
    healthcheck: {test: "curl -fs --noproxy '*' 127.0.0.1:8000", interval: 2s, retries: 200}
volumes:
  tables:
  uploads:
