// The application that move.py moves: it adds jobs until SIGUSR2, and works them off until it is killed.
// It prints "accepted JOB", "refused JOB" and "done JOB". Arguments: a prefix for its jobs, and the options of ioredis as JSON.
import { writeSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { Queue, Worker } from 'bullmq'
import Redis from 'ioredis'

const prefix = process.argv[2]
const connection = JSON.parse(process.argv[3])
const say = (what, job) => writeSync(1, `${what} ${job}\n`)
const complain = (error) => console.error(error.message)

// A job whose worker has gone is handed out again: after 2 s here, after 30 s by default.
const patience = { lockDuration: 2000, stalledInterval: 1000, maxStalledCount: 100, runRetryDelay: 200, drainDelay: 1 }
new Worker('mail', async (job) => {
  await sleep(20)
  say('done', job.data.name)
}, { connection, concurrency: 8, removeOnComplete: { count: 10 }, ...patience }).on('error', complain)

// One connection that ioredis gives up rarely shows, so there are 30.
const others = Array.from({ length: 30 }, () => new Redis(connection).on('error', complain))
setInterval(() => Promise.all(others.map((client) => client.get('page')))
  .then(() => say('all connections answer', prefix), complain), 250)

const queue = new Queue('mail', { connection }).on('error', complain)
let adding = true
process.on('SIGUSR2', () => { adding = false })
for (let number = 0; adding; number++, await sleep(2)) {
  const name = `${prefix}-${number}`
  // Delayed jobs are sure to be waiting in Redis at the switch.
  const options = [{}, { priority: 1 + number % 3 }, { delay: 4000 }][number % 3]
  await queue.add('send', { name }, options).then(() => say('accepted', name), (error) => say('refused', `${name}: ${error.message}`))
}
say('stopped', prefix)
