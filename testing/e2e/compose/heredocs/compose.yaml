# A site whose files are here-documents of its Dockerfile.
services:
  web:
    build:
      context: .
      target: site
      args:
        TITLE: Prime numbers
    ports: ["80"]
    restart: always
