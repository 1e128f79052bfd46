// BullMQ's drain: one script deletes all waiting jobs.
import { assert, backlog, BACKLOG_SECONDS, scenario, timed } from './scenario.mjs'
import { countJobKeys, fill, openQueue } from './queues.mjs'

scenario(async () => {
  const queue = openQueue()
  await fill(queue, backlog)
  const remark = await timed('drain', () => queue.drain())
  assert.equal(await queue.count(), 0)
  assert.equal(await countJobKeys(queue), 0)
  return remark
}, BACKLOG_SECONDS)
