// BullMQ with its default settings: no job is refused, and none counts as failed.
// outages.py runs it. Jobs are added until the folder in the fourth argument has a file "stop".
import { existsSync, writeFileSync } from 'node:fs'
import { Queue, Worker } from 'bullmq'
import { assert, host, note, port, scenario, sleep, unique, until } from './node/scenario.mjs'

const folder = process.argv[5]

scenario(async () => {
  const connection = { host, port }
  const queue = new Queue(unique, { connection }).on('error', note)
  const done = new Set()
  new Worker(unique, async ({ data }) => {
    if (done.size === 0) writeFileSync(`${folder}/bullmq.done`, '')
    done.add(data.number)
  }, { connection }).on('error', note)

  let added = 0
  while (!existsSync(`${folder}/stop`)) {
    await queue.add('count', { number: added++ })
    await sleep(20)
  }
  // A job whose delivery was lost with a connection is found stalled within a minute.
  await until('all jobs are done', () => done.size === added, 100000)
  assert.deepEqual((await queue.getFailed()).map((job) => job.failedReason), [])
  await until('the worker is listed', async () => (await queue.getWorkers()).length === 1)
  return `${added} jobs, all done`
}, 280)
