// BullMQ's clean without a limit: one script deletes the whole backlog, and returns the ids.
import { assert, backlog, BACKLOG_SECONDS, scenario, timed } from './scenario.mjs'
import { countJobKeys, fill, openQueue } from './queues.mjs'

scenario(async () => {
  const queue = openQueue()
  await fill(queue, backlog, { delay: 3_600_000 })
  const remark = await timed('clean', async () => assert.equal((await queue.clean(0, 0, 'delayed')).length, backlog))
  assert.equal(await queue.count(), 0)
  assert.equal(await countJobKeys(queue), 0)
  return remark
}, BACKLOG_SECONDS)
