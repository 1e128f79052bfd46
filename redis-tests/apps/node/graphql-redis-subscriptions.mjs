// A GraphQL subscription that hears what another process publishes.
import { buildSchema, parse, subscribe } from 'graphql'
import { RedisPubSub } from 'graphql-redis-subscriptions'
import { Redis } from 'ioredis'
import { assert, db, host, note, port, scenario, unique, until } from './scenario.mjs'

scenario(async () => {
  const open = () => new RedisPubSub({
    publisher: new Redis({ host, port, db }).on('error', note), subscriber: new Redis({ host, port, db }).on('error', note),
  })
  const [here, there] = [open(), open()]
  const schema = buildSchema('type Query { none: Int } type Subscription { posted: String }')
  const listen = here.asyncIterableIterator ?? here.asyncIterator
  schema.getSubscriptionType().getFields().posted.subscribe = () => listen.call(here, `${unique}.posted`)

  const posts = await subscribe({ schema, document: parse('subscription { posted }') })
  let first
  posts.next().then((post) => { first = post }, note)
  await until('the post is heard', async () => {
    await there.publish(`${unique}.posted`, { posted: 'hello' }) // again and again: the subscription may take a moment
    return first
  })
  assert.equal(first.value.data.posted, 'hello')
  await posts.return()
})
