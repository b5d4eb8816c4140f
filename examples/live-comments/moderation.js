// Hides spam comments by producing a hide record to the same partition, so that every consumer sees it after the
// comment.
import { Producer, stringSerializers } from '@platformatic/kafka'
import { bootstrapBrokers, eachComment } from './group.js'

const producer = new Producer({
  clientId: 'moderation',
  bootstrapBrokers,
  serializers: stringSerializers,
  idempotent: true // implies acks=all; the default is acks=1
})

await eachComment('moderation', async ({ video, partition, id, text }) => {
  if (!text?.includes('buy followers')) return
  const hide = { topic: 'comments', partition, key: video, value: JSON.stringify({ hides: id }) }
  await producer.send({ messages: [hide] })
})
await producer.close()
