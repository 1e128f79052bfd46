// ioredis or node-redis in its Sentinel mode: kills the node that it was sent to, and goes on at another.
//
// usage: NODE_PATH=.../node_modules node sentinel.js ioredis|redis PASSWORD CERTIFICATES TLS-PORT...
// With HAS_REPLICAS=yes ioredis also reads from a replica.
// Exits with 77 if the library is not installed.
'use strict';
const assert = require('assert');
const fs = require('fs');

const [library, password, folder] = process.argv.slice(2, 5);
const nodes = process.argv.slice(5).map((port) => ({ host: '127.0.0.1', port: Number(port) }));
const read = (name) => fs.readFileSync(`${folder}/${name}`);
const tls = { ca: read('ca.crt'), cert: read('client.crt'), key: read('client.key'), checkServerIdentity: () => undefined };

let loaded;
try {
  loaded = require(library);
} catch (error) {
  console.log('not installed (scripts/deps --clients)');
  process.exit(77);
}

async function connect(role = 'master') {
  if (library === 'ioredis') {
    return new loaded({
      name: 'shop', sentinels: nodes, db: 1, role,
      password, sentinelPassword: password,
      tls, sentinelTLS: tls, enableTLSForSentinelMode: true,
    }).on('error', () => {});
  }
  const login = { password, socket: { tls: true, ...tls } };
  return loaded.createSentinel({
    name: 'shop', sentinelRootNodes: nodes,
    nodeClientOptions: { ...login, database: 1 }, sentinelClientOptions: login,
  }).on('error', () => {}).connect();
}

async function main() {
  const client = await connect();
  const pidOfNode = async () => Number(/process_id:(\d+)/.exec(await client.info('server'))[1]);
  await client.set('count', '1');
  if (library === 'ioredis' && process.env.HAS_REPLICAS === 'yes') {
    assert.strictEqual(await (await connect('slave')).get('count'), '1');
  }
  const pid = await pidOfNode();
  const began = Date.now();
  process.kill(pid, 'SIGKILL');
  while ((await pidOfNode().catch(() => pid)) === pid) {
    await new Promise((resolve) => setTimeout(resolve, 50));
  }
  assert.strictEqual(await client.incr('count'), 2);
  console.log(`went on after ${Date.now() - began} ms`);
  process.exit(0);
}

setTimeout(() => assert.fail('no other node was found'), 30000);
main();
