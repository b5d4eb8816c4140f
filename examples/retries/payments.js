// Makes the payments of a topic. One that fails goes to TOPIC.retry or TOPIC.dead, and those behind it do not wait.
//
// usage: node payments.js KAFKA TOPIC
import { Consumer, Producer, compatibilityPartitioner } from '@platformatic/kafka'

const attempts = 3

// Stands for your work. A SyntaxError means that no other attempt can succeed.
async function pay (customer, value, attempt) {
  const payment = JSON.parse(value)
  if (attempt <= payment.fails) throw new Error('the bank does not answer')
  console.log(`${customer} ${payment.id}`)
}

const isOurs = header => `${header}`.startsWith('failed-')

const [kafka, topic] = process.argv.slice(2)
const client = { clientId: 'payments', bootstrapBrokers: kafka.split(',') }
const producer = new Producer({
  ...client,
  partitioner: compatibilityPartitioner,
  idempotent: true // waits until all replicas have a record, and never writes it twice; the default asks for one replica
})
const consumer = new Consumer({
  ...client,
  groupId: topic,
  sessionTimeout: 10_000, // a new process waits so long for a dead one to expire; after 30 seconds it would give up
  autocommit: false // a record is done when it is paid or moved
})
const records = await consumer.consume({ topics: [topic], mode: 'committed', fallbackMode: 'earliest' })
let stopping = false
process.once('SIGTERM', () => {
  stopping = true
  records.close()
})

const next = new Map() // partition -> the offset after the last record that is done
for await (const record of records) {
  if (stopping) break
  // When the group deals out its partitions anew, the client still has records in memory that others read now, or reads
  // some again.
  const isMine = consumer.assignments?.some(({ partitions }) => partitions.includes(record.partition))
  if (!isMine || record.offset < next.get(record.partition)) continue
  // Keys, values and headers are bytes. The Map keeps several headers of one name, because each name is a Buffer.
  const headers = [...record.headers]
  const failed = {
    'failed-topic': topic,
    'failed-partition': record.partition,
    'failed-offset': record.offset,
    ...Object.fromEntries(headers.filter(([name]) => isOurs(name))) // a retry has these three among its headers
  }
  const attempt = Number(failed['failed-attempts'] ?? 0) + 1
  try {
    await pay(record.key, record.value, attempt)
  } catch (error) {
    const hopeless = error instanceof SyntaxError || attempt === attempts
    Object.assign(failed, { 'failed-attempts': attempt, 'failed-error': error.message })
    const ours = Object.entries(failed).map(header => header.map(text => Buffer.from(`${text}`)))
    await producer.send({
      messages: [{
        topic: topic + (hopeless ? '.dead' : '.retry'),
        key: record.key,
        value: record.value,
        headers: new Map([...headers.filter(([name]) => !isOurs(name)), ...ours])
      }]
    })
  }
  next.set(record.partition, record.offset + 1n)
  await record.commit()
}
await consumer.close()
await producer.close()
