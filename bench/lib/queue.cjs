// usage: node queue.cjs add|work PORT JOBS
// Adds so many BullMQ jobs, or works them off, 50 at a time. Prints how many seconds that took.
const { Queue, Worker } = require('bullmq');

const AT_ONCE = 50;
const [task, port, jobs] = process.argv.slice(2);
const connection = { host: '127.0.0.1', port: Number(port) };

async function add() {
  const queue = new Queue('mail', { connection });
  const addOne = () => queue.add('send', { body: 'x'.repeat(120) }, { removeOnComplete: true });
  await queue.waitUntilReady();
  const began = Date.now();
  let left = Number(jobs);
  await Promise.all(Array.from({ length: AT_ONCE }, async () => {
    while (left-- > 0) await addOne();
  }));
  return began;
}

async function work() {
  const worker = new Worker('mail', async () => 1, { connection, concurrency: AT_ONCE });
  let left = Number(jobs);
  let began;
  worker.once('active', () => { began = Date.now(); });
  await new Promise((done, fail) => {
    worker.on('error', fail).on('completed', () => --left === 0 && done());
  });
  return began;
}

({ add, work })[task]().then(
  (began) => { console.log((Date.now() - began) / 1000); process.exit(0); },
  (error) => { console.error(error.message); process.exit(1); });
