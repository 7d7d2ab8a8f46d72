# PostgreSQL on the anonymous volume of its image, and a job that waits for it.
services:
  db:
    image: postgres:15
    shm_size: 128mb
    environment:
      POSTGRES_PASSWORD: ${PASSWORD:?}
    volumes:
      - ./schema.sql:/docker-entrypoint-initdb.d/schema.sql:ro
    healthcheck:
      test: pg_isready -h 127.0.0.1
      interval: 2s
      retries: 100
  psql:
    image: postgres:15
    profiles: [tools]
    entrypoint: psql -h db -U postgres -At
    environment:
      PGPASSWORD: ${PASSWORD}
    depends_on:
      db:
        condition: service_healthy
