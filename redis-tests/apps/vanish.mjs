// A Sentinel client for vanish.py. usage: SENTINELS='HOST...' node vanish.mjs ioredis|node-redis|events
import { setTimeout as sleep } from 'node:timers/promises'
import Redis from 'ioredis'
import { createSentinel } from 'redis'

const kind = process.argv[2]
const name = 'mymaster'
const nodes = process.env.SENTINELS.split(' ').map((host) => ({ host, port: 7101 }))
const ignore = () => {}

async function connect() {
  if (kind === 'ioredis') {
    return new Redis({
      name, sentinels: nodes, failoverDetector: true, connectTimeout: 1000, sentinelCommandTimeout: 1000,
    }).on('error', ignore)
  }
  const settings = kind === 'events' ? {} : {
    scanInterval: 2000, sentinelClientOptions: { socket: { connectTimeout: 1000 } },
  }
  return createSentinel({ name, sentinelRootNodes: nodes, ...settings }).on('error', ignore).connect()
}

const client = await connect()
for (;; await sleep(100)) {
  const began = Date.now() / 1000
  await client.incr(kind).then(() => console.log('done', began), ignore)
}
