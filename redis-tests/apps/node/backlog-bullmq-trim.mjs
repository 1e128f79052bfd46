// BullMQ gets removeOnComplete after it has kept all jobs. The script that completes the next job
// deletes the backlog, while a producer adds more.
import { Worker } from 'bullmq'
import { assert, backlog, BACKLOG_SECONDS, note, scenario, sleep, timed, unique } from './scenario.mjs'
import { connection, countJobKeys, fill, openQueue } from './queues.mjs'

const KEPT = 1000
const NEW_JOBS = 20

/** Resolves when so many jobs are completed, and rejects at the first that is not. */
async function work(count, options) {
  const { promise, resolve, reject } = Promise.withResolvers()
  const lockDuration = BACKLOG_SECONDS * 1000 // on a busy machine the script may outlast the usual 30 s
  const worker = new Worker(unique, async () => 'done', { connection, lockDuration, ...options })
  worker.on('completed', () => --count === 0 && resolve()).on('failed', (job, error) => reject(error))
  worker.on('error', reject).on('stalled', (id) => note(`job ${id} has stalled`))
  await promise
  await worker.close()
}

async function produce(queue) {
  for (let i = 0; i < NEW_JOBS; i++) {
    await queue.add('new', {}, { removeOnComplete: KEPT })
    await sleep(100)
  }
}

scenario(async () => {
  const queue = openQueue()
  await fill(queue, backlog)
  await work(backlog, { concurrency: 200 })
  const remark = await timed('removeOnComplete', () => Promise.all([work(NEW_JOBS), produce(queue)]))
  assert.deepEqual(await queue.getJobCounts('completed', 'failed', 'waiting'), { completed: KEPT, failed: 0, waiting: 0 })
  assert.equal(await countJobKeys(queue), KEPT)
  return remark
}, BACKLOG_SECONDS)
