// Points per user: taken, refused with the time to wait, given back, and a block.
import { Redis } from 'ioredis'
import { RateLimiterRedis } from 'rate-limiter-flexible'
import { assert, db, host, note, port, scenario, unique } from './scenario.mjs'

scenario(async () => {
  const storeClient = new Redis({ host, port, db }).on('error', note)
  const limiter = new RateLimiterRedis({ storeClient, keyPrefix: unique, points: 3, duration: 10 })

  assert.equal((await limiter.consume('ann', 2)).remainingPoints, 1)
  assert.equal((await limiter.consume('ann')).remainingPoints, 0)
  const refused = await limiter.consume('ann').then(() => 'let in', (answer) => answer)
  assert.ok(refused.msBeforeNext > 0 && refused.msBeforeNext <= 10000, `refused: ${refused?.message ?? refused}`)
  assert.equal((await limiter.consume('bob')).remainingPoints, 2)
  assert.equal((await limiter.get('ann')).consumedPoints, 4)
  assert.equal(await limiter.delete('ann'), true)
  await limiter.block('ann', 5)
  assert.ok((await limiter.consume('ann').catch((answer) => answer)).msBeforeNext > 3000)
})
