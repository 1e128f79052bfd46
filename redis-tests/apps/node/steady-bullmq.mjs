// BullMQ while nodes die, the one it is connected to as well: every job that was accepted is done.
// The fourth argument says for how many seconds jobs are added.
import { Queue, Worker } from 'bullmq'
import { assert, db, host, note, port, scenario, sleep, unique, until } from './scenario.mjs'

const seconds = Number(process.argv[5] ?? 3)

scenario(async () => {
  const connection = { host, port, db, retryStrategy: () => 200 }
  const queue = new Queue(unique, { connection }).on('error', note)
  const done = new Set()
  let runs = 0
  // A job whose worker never got the reply is handed out again: after 2 s here, after 30 s by default.
  const patience = { lockDuration: 2000, stalledInterval: 1000, maxStalledCount: 100, runRetryDelay: 200, drainDelay: 1 }
  new Worker(unique, async (job) => {
    runs++
    done.add(job.data.number)
  }, { connection, concurrency: 4, removeOnComplete: { count: 10 }, ...patience }).on('error', note)

  const accepted = []
  let refused = 0
  for (let number = 0, stop = Date.now() + seconds * 1000; Date.now() < stop; number++, await sleep(20)) {
    await queue.add('count', { number }).then(() => accepted.push(number), () => refused++)
  }
  const missing = () => accepted.filter((number) => !done.has(number))
  await until('all jobs are done', () => missing().length === 0).catch(() => {})
  assert.deepEqual(missing(), [], `jobs were lost: ${missing()}`)
  assert.ok(accepted.length > 5 * refused, `${accepted.length} jobs were accepted, ${refused} refused`)
  const twice = runs - done.size
  assert.ok(accepted.length > 5 * twice, `${twice} of ${accepted.length} jobs were done twice`)
  return `${accepted.length} jobs accepted, none lost, ${twice} done twice, ${refused} refused`
}, seconds + 30)
