// BullMQ, as busy as it can be, at a node that lives: each job is accepted, and done exactly once.
// faults.py runs it. The fourth argument says for how many seconds jobs are added.
import { Queue, Worker } from 'bullmq'
import { assert, db, host, note, port, scenario, unique, until } from './node/scenario.mjs'

const seconds = Number(process.argv[5] ?? 3)
const PRODUCERS = 8
const MOST_WAITING = 200

scenario(async () => {
  const connection = { host, port, db }
  const errors = []
  const complain = (error) => errors.push(error.message) && note(error)
  const queue = new Queue(unique, { connection }).on('error', complain)
  const runs = new Map()
  new Worker(unique, async ({ data }) => {
    runs.set(data.number, (runs.get(data.number) ?? 0) + 1)
  }, { connection, concurrency: 8, removeOnComplete: { count: 10 } }).on('error', complain)

  let added = 0
  const stop = Date.now() + seconds * 1000
  await Promise.all(Array.from({ length: PRODUCERS }, async () => {
    while (Date.now() < stop) {
      await until('the worker has caught up', () => added - runs.size < MOST_WAITING)
      await queue.add('count', { number: added++ })
    }
  }))
  await until('all jobs are done', () => runs.size === added)
  await until('the queue is empty', async () => await queue.getJobCountByTypes('waiting', 'active') === 0)
  assert.deepEqual([...runs].filter(([, count]) => count > 1), [], 'jobs were done twice')
  assert.deepEqual(errors, [])
  return `${added} jobs, each done once`
}, seconds + 45)
