// Redlock: a lock taken, refused to a second one, made longer, released, taken again.
import { Redis } from 'ioredis'
import Redlock from 'redlock'
import { assert, db, host, note, port, scenario, unique } from './scenario.mjs'

scenario(async () => {
  const client = new Redis({ host, port, db }).on('error', note)
  const locks = new Redlock([client], { retryCount: 0 }).on('clientError', note)

  const first = await locks.lock(`${unique}:seat`, 3000)
  const second = await locks.lock(`${unique}:seat`, 3000).then(() => 'taken twice', (error) => error.name)
  assert.equal(second, 'LockError')
  const longer = await first.extend(9000)
  assert.ok((await client.pttl(`${unique}:seat`)) > 4000)
  await longer.unlock()
  await (await locks.lock(`${unique}:seat`, 3000)).unlock()
  assert.equal(await client.exists(`${unique}:seat`), 0)
})
