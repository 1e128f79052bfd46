// What the scenarios with a backlog in BullMQ share.
import { Queue } from 'bullmq'
import { Redis } from 'ioredis'
import { assert, db, host, note, port, unique } from './scenario.mjs'

const BULK = 1000

export const connection = { host, port, db }
export const openQueue = () => new Queue(unique, { connection }).on('error', note)

/** Adds so many jobs to an empty queue. */
export async function fill(queue, count, opts = {}) {
  for (let added = 0; added < count; added += BULK) {
    const length = Math.min(BULK, count - added)
    await queue.addBulk(Array.from({ length }, (_, i) => ({ name: 'old', data: { order: added + i }, opts })))
  }
  assert.equal(await queue.count(), count)
}

/** Counts the hashes of the queue's jobs, which BullMQ would not show if they were left behind. */
export async function countJobKeys(queue) {
  return (await new Redis(connection).keys(queue.toKey('[0-9]*'))).length
}
