// Testcontainers for Node.js as its manual shows it. IMAGE names an image with /bin/busybox.
import assert from "node:assert/strict";
import { mkdtemp, writeFile } from "node:fs/promises";
import { createServer } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { GenericContainer, Network, TestContainers, Wait } from "testcontainers";

const image = process.env.IMAGE;
const patience = 600_000;

function container(script) {
  return new GenericContainer(image).withCommand(["sh", "-c", script]).withStartupTimeout(patience);
}

function server() {
  return container("exec httpd -f -p 80 -h /www")
    .withCopyContentToContainer([{ content: "copied", target: "/www/index.html" }])
    .withExposedPorts(80);
}

async function page(started) {
  const answer = await fetch(`http://${started.getHost()}:${started.getMappedPort(80)}/`);
  return answer.text();
}

test("a port serves what was copied, also after a restart", async () => {
  const web = await server().withWaitStrategy(Wait.forHttp("/", 80)).start();
  assert.match(web.getHost(), /^(localhost|127\.0\.0\.1)$/);
  assert.equal(await page(web), "copied");
  await web.restart();
  assert.equal(await page(web), "copied");
  await web.stop();
});

test("exec has streams and a status", async () => {
  const box = await container("echo ready; exec sleep 1000")
    .withEnvironment({ A: "b" })
    .withWaitStrategy(Wait.forLogMessage("ready"))
    .start();
  const result = await box.exec(["sh", "-c", "echo $A; echo wrong >&2; exit 3"]);
  assert.deepEqual([result.stdout, result.stderr, result.exitCode], ["b\n", "wrong\n", 3]);
  await box.stop();
});

test("containers of one network find each other", async () => {
  const network = await new Network().start();
  const web = await server().withNetwork(network).withNetworkAliases("web").start();
  const client = await container("exec sleep 1000").withNetwork(network).start();
  assert.equal((await client.exec(["wget", "-qO-", "http://web/"])).output, "copied");
  const address = web.getIpAddress(network.getName());
  assert.equal((await client.exec(["wget", "-qO-", `http://${address}/`])).output, "copied");
  await client.stop();
  await web.stop();
  await network.stop();
});

test("a health check is waited for", async () => {
  const box = await container("sleep 2; touch /well; exec sleep 1000")
    .withHealthCheck({ test: ["CMD-SHELL", "cat /well"], interval: 500, timeout: 5000, retries: 100 })
    .withWaitStrategy(Wait.forHealthCheck())
    .start();
  assert.equal((await box.exec(["cat", "/well"])).exitCode, 0);
  await box.stop();
});

test("an image is built", async () => {
  const folder = await mkdtemp(join(tmpdir(), "context"));
  await writeFile(join(folder, "Dockerfile"), `FROM ${image}\nRUN echo built >/made\nCMD ["sleep", "1000"]\n`);
  const box = await (await GenericContainer.fromDockerfile(folder).build()).start();
  assert.equal((await box.exec(["cat", "/made"])).output, "built\n");
  await box.stop();
});

test("a port of the tests is reached", async (context) => {
  const service = createServer((_, answer) => answer.end("from the host"));
  await new Promise((listens) => service.listen(0, "127.0.0.1", listens));
  context.after(() => service.close());
  const { port } = service.address();
  await TestContainers.exposeHostPorts(port);
  const box = await container("exec sleep 1000").start();
  const result = await box.exec(["wget", "-qO-", `http://host.testcontainers.internal:${port}/`]);
  assert.equal(result.output, "from the host");
  await box.stop();
});
