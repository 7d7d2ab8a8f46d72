// The everyday calls of dockerode. IMAGE names an image with /bin/busybox.
import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdtemp, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { PassThrough } from "node:stream";
import { buffer, text } from "node:stream/consumers";
import { test } from "node:test";
import Docker from "dockerode";

const Image = process.env.IMAGE;
const docker = new Docker();

async function progress(started) {
  const stream = await started;
  const lines = await new Promise((done, failed) =>
    docker.modem.followProgress(stream, (error, all) => (error ? failed(error) : done(all))),
  );
  assert.deepEqual(lines.filter((line) => line.error), []);
  return lines;
}

// Sends input on a hijacked connection, and returns the standard output and error.
async function converse(stream, input) {
  const outputs = [new PassThrough(), new PassThrough()];
  docker.modem.demuxStream(stream, ...outputs);
  stream.end(input);
  await once(stream, "end");
  return Promise.all(outputs.map((each) => text(each.end())));
}

test("run has a terminal and a status", async () => {
  const output = new PassThrough();
  const [result, container] = await docker.run(Image, ["sh", "-c", "echo hello; exit 3"], output);
  assert.deepEqual([result.StatusCode, await text(output)], [3, "hello\r\n"]);
  await assert.rejects(container.stop(), { statusCode: 304 });
  await container.remove();
  await assert.rejects(container.inspect(), { statusCode: 404 });
});

test("attach passes input", async () => {
  const container = await docker.createContainer({ Image, Cmd: ["cat"], OpenStdin: true, StdinOnce: true });
  const stream = await container.attach({ hijack: true, stream: true, stdin: true, stdout: true, stderr: true });
  await container.start();
  assert.deepEqual(await converse(stream, "typed"), ["typed", ""]);
  assert.equal((await container.wait()).StatusCode, 0);
  assert.equal((await container.logs({ stdout: true })).subarray(8).toString(), "typed");
  await container.remove();
});

test("a container has events, a volume, a network, files and execs", async (context) => {
  const events = await docker.getEvents({ filters: { event: ["start"], label: ["team=a"] } });
  context.after(() => events.destroy());
  await docker.createVolume({ Name: "data" });
  const network = await docker.createNetwork({ Name: "back" });
  const container = await docker.createContainer({
    Image,
    Cmd: ["sleep", "1000"],
    Labels: { team: "a" },
    HostConfig: { Binds: ["data:/data"] },
  });
  await network.connect({ Container: container.id });
  await container.start();
  assert.equal(JSON.parse(await once(events, "data")).Actor.ID, container.id);
  const [listed] = await docker.listContainers({ filters: { label: ["team=a"] } });
  assert.equal(listed.Mounts[0].Name, "data");
  assert.ok(listed.NetworkSettings.Networks.back.IPAddress);

  await container.putArchive(await container.getArchive({ path: "/etc/passwd" }), { path: "/data" });
  const exec = await container.exec({
    Cmd: ["sh", "-c", "cat; ls /data >&2; exit 4"],
    AttachStdin: true,
    AttachStdout: true,
    AttachStderr: true,
  });
  assert.deepEqual(await converse(await exec.start({ hijack: true, stdin: true }), "in"), ["in", "passwd\n"]);
  assert.equal((await exec.inspect()).ExitCode, 4);
  assert.ok((await container.stats({ stream: false })).memory_stats.usage > 0);

  await container.remove({ force: true });
  await network.remove();
  await docker.getVolume("data").remove();
});

test("an image is pulled, built, saved and loaded", async () => {
  assert.match((await progress(docker.pull(Image))).at(-1).status, /up to date/);
  const context = await mkdtemp(join(tmpdir(), "context"));
  await writeFile(join(context, "Dockerfile"), `FROM ${Image}\nCOPY Dockerfile /\n`);
  const lines = await progress(docker.buildImage({ context, src: ["Dockerfile"] }, { t: "app:1" }));
  const image = docker.getImage("app:1");
  const saved = await buffer(await image.get());
  await image.remove();
  await progress(docker.loadImage(saved));
  assert.equal((await image.inspect()).Id, lines.find((line) => line.aux).aux.ID);
  assert.equal((await image.history())[0].CreatedBy, "COPY Dockerfile /");
});
