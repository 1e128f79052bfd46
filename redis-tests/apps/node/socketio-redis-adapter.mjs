// Socket.IO on two servers joined by pub/sub, and an emitter that is no server at all.
import { createAdapter } from '@socket.io/redis-adapter'
import { Emitter } from '@socket.io/redis-emitter'
import { Redis } from 'ioredis'
import { twoServers, talkInARoom } from './rooms.mjs'
import { db, host, note, port, scenario, unique, until } from './scenario.mjs'

scenario(async () => {
  const open = () => new Redis({ host, port, db }).on('error', note)
  const world = await twoServers(() => createAdapter(open(), open(), { key: unique }))
  await talkInARoom(world)
  new Emitter(open(), { key: unique }).to('red').emit('news', 'from the emitter')
  await until('the emitter is heard', () => world.clients[1].heard.includes('from the emitter'))
})
