// Processes the payments in a topic. A failed payment goes to TOPIC.retry or TOPIC.dead without blocking later ones.
//
// usage: node payments.js KAFKA TOPIC
import { Consumer, Producer, compatibilityPartitioner } from '@platformatic/kafka'

const maxAttempts = 3

// Placeholder for your business logic. A SyntaxError is not retriable.
async function pay (customer, value, attempt) {
  const payment = JSON.parse(value)
  if (attempt <= payment.fails) throw new Error('the bank is not responding')
  console.log(`${customer} ${payment.id}`)
}

const isRetryHeader = header => `${header}`.startsWith('failed-')

const [kafka, topic] = process.argv.slice(2)
const client = { clientId: 'payments', bootstrapBrokers: kafka.split(',') }
const producer = new Producer({
  ...client,
  partitioner: compatibilityPartitioner,
  idempotent: true // implies acks=all and prevents duplicates; the default is acks=1
})
const consumer = new Consumer({
  ...client,
  groupId: topic,
  sessionTimeout: 10_000, // a new process waits this long for a dead member to expire; it gives up after 30 seconds
  autocommit: false // commit only once a payment is processed or forwarded
})
const records = await consumer.consume({ topics: [topic], mode: 'committed', fallbackMode: 'earliest' })
let stopping = false
process.once('SIGTERM', () => {
  stopping = true
  records.close()
})

const next = new Map() // partition -> offset after the last processed record
for await (const record of records) {
  if (stopping) break
  // After a rebalance, the client may still buffer records from revoked partitions, or fetch some records again.
  const isAssigned = consumer.assignments?.some(({ partitions }) => partitions.includes(record.partition))
  if (!isAssigned || record.offset < next.get(record.partition)) continue
  // Keys, values and headers are bytes. The Map preserves duplicate header names, because each name is a distinct
  // Buffer.
  const headers = [...record.headers]
  const failed = {
    'failed-topic': topic,
    'failed-partition': record.partition,
    'failed-offset': record.offset,
    ...Object.fromEntries(headers.filter(([name]) => isRetryHeader(name))) // a retry already carries its origin
  }
  const attempt = Number(failed['failed-attempts'] ?? 0) + 1
  try {
    await pay(record.key, record.value, attempt)
  } catch (error) {
    const giveUp = error instanceof SyntaxError || attempt === maxAttempts
    Object.assign(failed, { 'failed-attempts': attempt, 'failed-error': error.message })
    const retryHeaders = Object.entries(failed).map(header => header.map(text => Buffer.from(`${text}`)))
    await producer.send({
      messages: [{
        topic: topic + (giveUp ? '.dead' : '.retry'),
        key: record.key,
        value: record.value,
        headers: new Map([...headers.filter(([name]) => !isRetryHeader(name)), ...retryHeaders])
      }]
    })
  }
  next.set(record.partition, record.offset + 1n)
  await record.commit()
}
await consumer.close()
await producer.close()
