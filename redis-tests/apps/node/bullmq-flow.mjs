// A flow of BullMQ: one transaction adds all of its jobs, with a script that is new to the server.
import { FlowProducer, Worker } from 'bullmq'
import { assert, db, host, note, port, scenario, unique, until } from './scenario.mjs'

scenario(async () => {
  const connection = { host, port, db }
  const flows = new FlowProducer({ connection }).on('error', note)
  const children = [1, 2, 3].map(number => ({ name: 'part', queueName: unique, data: { number } }))
  await flows.add({ name: 'sum', queueName: unique, children })

  let sum
  const worker = new Worker(unique, async job => {
    if (job.name === 'part') return job.data.number
    sum = Object.values(await job.getChildrenValues()).reduce((a, b) => a + b, 0)
  }, { connection }).on('error', note)
  await until('the parent has run', () => sum !== undefined)
  assert.equal(sum, 6)
  await worker.close()
  await flows.close()
})
