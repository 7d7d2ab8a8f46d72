# A development server that reloads when its source changes on the host. An anonymous volume keeps
# the image's dependencies visible inside the bound folder.
services:
  web:
    build: .
    ports: ["5000"]
    stdin_open: true
    tty: true
    volumes:
      - .:/app
      - /app/vendor
