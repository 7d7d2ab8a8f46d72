# Jobs around one volume: one fills it, a worker fails once and is restarted, and a backup runs on request.
services:
  seed:
    image: debian:12
    network_mode: none
    command: sh -c 'seq 100 >/work/numbers && chown -R nobody /work'
    volumes: ["work:/work"]
  worker:
    image: debian:12
    user: nobody
    init: true
    restart: on-failure:3
    working_dir: /work
    command:
      - sh
      - -c
      - |
        mkdir attempted && exit 1
        echo "$$(wc -l <numbers) numbers" | tee report
        exec sleep infinity
    volumes: ["work:/work"]
    depends_on:
      seed:
        condition: service_completed_successfully
  backup:
    image: debian:12
    profiles: [tools]
    command: tar -cf /backups/work.tar -C /work .
    volumes_from: ["worker:ro"]
    volumes: ["./backups:/backups"]
volumes:
  work:
