// Hides comments that advertise, by a record behind them in their own partition, so that all readers learn of it.
import { Producer, stringSerializers } from '@platformatic/kafka'
import { bootstrapBrokers, eachComment } from './group.js'

const producer = new Producer({
  clientId: 'moderation',
  bootstrapBrokers,
  serializers: stringSerializers,
  idempotent: true // waits until all replicas have a record; the default asks for one
})

await eachComment('moderation', async ({ video, partition, id, text }) => {
  if (!text?.includes('buy followers')) return
  const hide = { topic: 'comments', partition, key: video, value: JSON.stringify({ hides: id }) }
  await producer.send({ messages: [hide] })
})
await producer.close()
