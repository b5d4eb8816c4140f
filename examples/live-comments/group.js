import { Consumer, stringDeserializers } from '@platformatic/kafka'

export const bootstrapBrokers = process.env.KAFKA.split(',')

// Joins the group and calls handle() for each comment in order, until SIGTERM. The group resumes from its committed
// offsets; with the mode 'earliest', it always starts from the first comment. Any error terminates the program, so have
// systemd or Kubernetes restart it.
//
// The command-line argument is the group.instance.id. It must be unique among the group's running processes.
export async function eachComment (group, handle, mode = 'committed') {
  const consumer = new Consumer({
    clientId: group,
    groupId: group,
    groupInstanceId: process.argv[2], // a restarted process regains its partitions immediately
    sessionTimeout: 10_000, // a replacement with a new id waits this long; it would give up after 30 seconds
    bootstrapBrokers,
    deserializers: stringDeserializers,
    autocommit: false // autocommit includes buffered, unprocessed comments, so a crash would skip them
  })
  const comments = await consumer.consume({ topics: ['comments'], mode, fallbackMode: 'earliest' })

  const isAssigned = ({ partition }) => consumer.assignments?.some(({ partitions }) => partitions.includes(partition))
  const next = new Map() // partition -> offset after the last handled comment
  const handled = new Map() // partition -> last handled comment, until it is committed
  let commits = Promise.resolve() // serialized, because each commit rejoins the group after a rebalance
  function commit () {
    commits = commits.then(async () => {
      const last = [...handled.values()]
      handled.clear()
      for (const comment of last) if (isAssigned(comment)) await comment.commit()
    })
    return commits
  }
  const timer = setInterval(commit, 500)

  let stopping = false
  process.once('SIGTERM', () => {
    stopping = true
    comments.close() // ends the loop even if no comment arrives
  })
  for await (const comment of comments) {
    if (stopping) break
    // After a rebalance, the client may still buffer comments from revoked partitions, or fetch some comments again.
    if (!isAssigned(comment) || comment.offset < next.get(comment.partition)) continue
    const content = parse(comment)
    if (content) await handle({ video: comment.key, partition: comment.partition, ...content })
    next.set(comment.partition, comment.offset + 1n)
    handled.set(comment.partition, comment)
  }
  clearInterval(timer)
  await commit()
  await consumer.close()
}

// Skips malformed comments, which are safe to lose. Otherwise, one poison record would block the group forever.
function parse ({ partition, offset, value }) {
  try {
    return JSON.parse(value)
  } catch (error) {
    console.error(`skipped the comment at offset ${offset} of partition ${partition}: ${error.message}`)
  }
}
