// Bottleneck as a cluster: two limiters share one rule, so their jobs never overlap.
import Bottleneck from 'bottleneck'
import { Redis } from 'ioredis'
import { assert, db, host, note, port, scenario, sleep, unique } from './scenario.mjs'

scenario(async () => {
  const limiter = () => new Bottleneck({
    id: unique, datastore: 'ioredis', Redis, clientOptions: { host, port, db }, maxConcurrent: 1, minTime: 50,
  }).on('error', note)
  const [one, two] = [limiter(), limiter()]
  await Promise.all([one.ready(), two.ready()])

  let running = 0
  let most = 0
  const job = async (n) => {
    most = Math.max(most, ++running)
    await sleep(30)
    running--
    return n
  }
  const done = await Promise.all([1, 2, 3, 4, 5, 6].map((n) => (n % 2 ? one : two).schedule(job, n)))
  assert.deepEqual(done, [1, 2, 3, 4, 5, 6])
  assert.equal(most, 1)
  assert.equal(await one.done(), 6)
})
