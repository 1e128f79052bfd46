// BullMQ with many jobs: one script promotes a thousand delayed ones, another deletes as many.
import { Queue, Worker } from 'bullmq'
import { assert, db, host, note, port, scenario, sleep, unique, until } from './scenario.mjs'

const JOBS = 1000

scenario(async () => {
  const connection = { host, port, db }
  const queue = new Queue(unique, { connection }).on('error', note)
  await queue.addBulk(Array.from({ length: JOBS }, () => ({ name: 'later', opts: { delay: 100 } })))
  await sleep(200) // all are due when the worker comes

  let begun = false
  const worker = new Worker(unique, async () => {
    begun = true
    await worker.pause(true)
  }, { connection }).on('error', note)
  await until('a job has begun', () => begun)
  await worker.close()
  assert.deepEqual(await queue.getJobCounts('delayed', 'waiting', 'completed'), { delayed: 0, waiting: JOBS - 1, completed: 1 })
  await queue.obliterate({ force: true })
  assert.equal(await queue.count(), 0)
})
