// 30 connections of ioredis 5 with the manual's Sentinel settings, but without its handler for
// "end", outlive their master. A single connection rarely meets the race that would end it.
//
// usage: NODE_PATH=.../node_modules node ioredis5.js SIGNAL PORT...
// Exits with 77 if the library is not installed.
'use strict';
const assert = require('assert');

const [signal, ...ports] = process.argv.slice(2);
let Redis;
try {
  Redis = require('ioredis5');
} catch (error) {
  console.log('not installed (scripts/deps --clients)');
  process.exit(77);
}

console.error = () => {}; // ioredis prints each refused connection to a Sentinel

async function connect() {
  const client = new Redis({
    name: 'mymaster', sentinels: ports.map((port) => ({ host: '127.0.0.1', port: Number(port) })),
    failoverDetector: true, connectTimeout: 1000, sentinelCommandTimeout: 1000,
  }).on('error', () => {}).on('end', () => assert.fail('a connection has ended for good'));
  await new Promise((resolve) => client.once('failoverSubscribed', resolve));
  return client;
}

const pidOfNode = async (client) => Number(/process_id:(\d+)/.exec(await client.info('server'))[1]);

async function leave(client, pid) {
  while ((await pidOfNode(client).catch(() => pid)) === pid) {
    await new Promise((resolve) => setTimeout(resolve, 50));
  }
}

async function main() {
  const clients = await Promise.all(Array.from({ length: 30 }, connect));
  const [pid] = await Promise.all(clients.map(pidOfNode));
  process.kill(pid, signal);
  await Promise.all(clients.map((client) => leave(client, pid)));
  await Promise.all(clients.map((client) => client.incr('count')));
  console.log(`all went on after ${signal}`);
  process.exit(0);
}

setTimeout(() => assert.fail('no other node was found'), 60000);
main();
