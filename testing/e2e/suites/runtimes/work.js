// Makes V8 optimise, deoptimise and collect, in two threads that share memory.
const crypto = require('crypto');
const zlib = require('zlib');
const { Worker, isMainThread, parentPort, workerData } = require('worker_threads');

const add = (a, b) => a + b;
const recurse = (depth) => recurse(depth + 1) + 1;

function work(seed, counter) {
  let x = seed;
  let real = 0;
  const rows = new Map();
  for (let i = 0; i < 3e6; i++) {
    x = add(Math.imul(x, 1103515245), 12345) | 0;
    real += Math.sqrt(x >>> 8);
    if (i % 16 === 0) {
      rows.set(x >>> 20, { i, text: (x >>> 0).toString(36) });
      Atomics.add(counter, 0, 1);
    }
  }
  // Strings invalidate the code that was compiled for numbers.
  const text = add(JSON.stringify([...rows]), 'end').replace(/([a-f])(\d+)/g, '$2$1');
  const digest = crypto.createHash('sha256').update(zlib.gunzipSync(zlib.gzipSync(text))).digest('hex');
  try {
    return recurse(0);
  } catch (e) {
    return `${e.name} ${x} ${real} ${digest} ${7n ** 5000n % 1000000007n}`;
  }
}

if (isMainThread) {
  const counter = new Int32Array(new SharedArrayBuffer(4));
  new Worker(__filename, { workerData: counter }).on('message', (result) => {
    console.log(`${result}\ncounter ${counter[0]}`);
  });
  console.log(work(1, counter));
} else {
  parentPort.postMessage(work(2, workerData));
}
