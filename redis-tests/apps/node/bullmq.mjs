// BullMQ: a job done, one that fails first and is tried again, a delayed one, one that fails for good.
import { Queue, QueueEvents, Worker } from 'bullmq'
import { assert, db, host, note, port, scenario, unique } from './scenario.mjs'

scenario(async () => {
  const connection = { host, port, db }
  const queue = new Queue(unique, { connection }).on('error', note)
  const events = new QueueEvents(unique, { connection }).on('error', note)
  const worker = new Worker(unique, async (job) => {
    if (job.data.fails > job.attemptsMade) throw new Error('not yet')
    return job.data.number * 2
  }, { connection }).on('error', note)
  await events.waitUntilReady()

  const result = async (data, options) => (await queue.add('double', data, options)).waitUntilFinished(events, 8000)
  assert.equal(await result({ number: 21 }), 42)
  assert.equal(await result({ number: 4, fails: 1 }, { attempts: 2, backoff: 50 }), 8)
  const start = Date.now()
  assert.equal(await result({ number: 5 }, { delay: 500 }), 10)
  assert.ok(Date.now() - start >= 450, 'the delayed job came too early')
  await assert.rejects(result({ number: 1, fails: 9 }), /not yet/)
  const counts = await queue.getJobCounts('completed', 'failed', 'waiting')
  assert.deepEqual(counts, { completed: 3, failed: 1, waiting: 0 })
  await worker.close()
  await queue.obliterate({ force: true })
})
