#!/bin/bash
# Everyday commands of docker and docker-compose, against the engine of DOCKER_HOST, which must have
# nothing else: prints each with its output and status, less what differs from run to run. It works in
# the current folder, and needs a static /bin/busybox. everyday.txt is what it prints with Docker 20.10.
export DOCKER_BUILDKIT=0 LC_ALL=C COMPOSE_HTTP_TIMEOUT=600 COMPOSE_PROJECT_NAME=shop
mkdir -p root/{bin,etc,tmp} build folder
cp /bin/busybox root/bin
for name in $(/bin/busybox --list); do [ "$name" = busybox ] || ln -sf busybox "root/bin/$name"; done
printf 'root:x:0:0::/root:/bin/sh\nme:x:1000:1000::/tmp:/bin/sh\n' >root/etc/passwd
printf 'root:x:0:\nme:x:1000:\n' >root/etc/group
echo from the host | tee folder/text build/text >build/secret
echo secret >build/.dockerignore
cat >build/Dockerfile <<'FILE'
FROM box AS first
ARG WORD
RUN echo $WORD >/word
FROM box
COPY --from=first /word /app/
COPY . /app/
WORKDIR /app
ENV MODE=built
CMD cat word text; ls; echo $MODE
FILE
cat >docker-compose.yml <<'FILE'
version: "2.4"
services:
  web:
    image: box
    command: sh -c 'echo page >/data/index.html; echo serving; exec httpd -f -h /data'
    volumes: ["pages:/data"]
    healthcheck: {test: "wget -qO- 127.0.0.1", interval: 2s, retries: 100}
    stop_signal: SIGKILL
  client:
    image: box
    command: wget -qO- web
    depends_on: {web: {condition: service_healthy}}
volumes: {pages: {}}
FILE

while read -r line <&3; do
    echo "\$ $line"
    (set -o pipefail && eval "$line") >out 2>err </dev/null
    status=$?
    { awk 1 out; awk '{ print "! " $0 }' err; } | tr -d '\r' | sed -E 's/[0-9a-f]{12,64}/ID/g; s/ +$//'
    echo "status $status"
done 3<<'COMMANDS'
docker version --format '{{.Server.Os}}/{{.Server.Arch}}'
docker info --format '{{.OSType}} {{.Containers}}'
tar c --owner=0 --group=0 -C root . | docker import -c 'CMD ["sh"]' - box
docker tag box other:1
docker images --format '{{.Repository}}:{{.Tag}}' | sort
docker image inspect -f '{{.Os}} {{.Config.Cmd}}' box
docker save -o saved.tar other:1
docker rmi other:1
docker rmi other:1
docker load -i saved.tar
docker run --rm box echo hello
docker run --rm box sh -c 'echo out; echo err >&2; exit 3'
echo input | docker run --rm -i box cat
docker run --rm -t box sh -c 'test -t 1 && echo terminal'
docker run --rm -e A=b -w /tmp -u me -h here box sh -c 'echo $A $PWD $HOME; id; hostname'
docker run --rm --entrypoint echo box a b
docker run --rm box missing 2>/dev/null
docker run --rm box /etc/passwd 2>/dev/null
docker run --rm -v "$PWD/folder:/in:ro" box sh -c 'cat /in/text; touch /in/new'
docker run --rm --read-only --tmpfs /run box sh -c 'touch /run/a && touch /a'
docker run --rm --add-host db:192.0.2.1 box awk '/\tdb$| db$/ { print $1 }' /etc/hosts
docker run --rm --network none box sh -c 'ip -o -4 address | wc -l'
docker create --name once -l kind=job box sh -c 'cat /text; echo two; echo new >/new; exit 5'
docker create --name once box
docker cp folder/text once:/
docker ps -a --format '{{.Names}} {{.Image}} {{.State}}'
docker start -a once
docker wait once
docker logs --tail 1 once
docker inspect -f '{{.State.Status}} {{.State.ExitCode}} {{.Config.Labels}}' once
docker diff once | sort
docker cp once:/new - | tar xO
docker export once | tar xO new
docker commit once kept
docker run --rm kept cat /new
docker exec once true
docker kill once
docker ps -aq -f label=kind=job -f exited=5
docker rm once
docker rm once
docker logs once
docker inspect once
docker network create lab
docker network create lab
docker network ls -f name=lab --format '{{.Name}} {{.Driver}}'
docker run -d --name web --network lab --network-alias www -p 127.0.0.1::80 --stop-signal KILL box httpd -f -h /etc
docker port web | sed 's/:[0-9]*$//'
docker run --rm --network lab box wget -qO- www/group
busybox wget -Y off -qO- "http://$(docker port web 80)/group"
docker network inspect -f '{{range .Containers}}{{.Name}}{{end}}' lab
docker network rm lab
docker exec -e A=b -u me -w /etc web sh -c 'echo $A $PWD; id -u; exit 4'
echo input | docker exec -i web cat
docker exec web missing >/dev/null 2>&1
docker top web | grep -c httpd
docker stats --no-stream --format '{{.Name}}' web
docker pause web
docker ps --format '{{.Names}} {{.State}}'
docker exec web true
docker unpause web
docker rename web site
docker update --restart on-failure site
docker rm site
docker restart site
docker stop site
docker inspect -f '{{.State.Status}} {{.State.ExitCode}} {{.HostConfig.RestartPolicy.Name}}' site
docker network disconnect lab site
docker inspect -f '{{len .NetworkSettings.Networks}}' site
docker network connect --alias again lab site
docker inspect -f '{{index .NetworkSettings.Networks.lab.Aliases 0}}' site
docker ps -a -f network=lab --format '{{.Names}}'
docker container prune -f | sed -n 1,2p
docker network rm lab
docker volume create data
docker run --rm -v data:/data box sh -c 'echo stays >/data/file'
docker run --rm --mount source=data,target=/in box cat /in/file
docker volume ls
docker volume rm data
docker volume inspect data
docker build -q -t app --build-arg WORD=argument build
docker run --rm app
printf 'FROM box\nRUN exit 7\n' | docker build --force-rm - >/dev/null
docker-compose up -d web
docker-compose run --rm -T client 2>/dev/null
docker-compose ps --services --filter status=running
docker-compose logs --no-color web
docker-compose exec -T web cat /data/index.html
docker-compose stop
docker-compose down -v
docker ps -aq
COMMANDS
