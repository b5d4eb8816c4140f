import { Consumer, stringDeserializers } from '@platformatic/kafka'

export const bootstrapBrokers = process.env.KAFKA.split(',')

// Calls handle() for one comment after the other until SIGTERM, as a member of the group. The group continues where it
// was; with the mode 'earliest', it begins with the first comment each time. An error ends the program: let systemd or
// Kubernetes start it again.
//
// The program's argument names this process. No other of the group may have the same name at the same time.
export async function eachComment (group, handle, mode = 'committed') {
  const consumer = new Consumer({
    clientId: group,
    groupId: group,
    groupInstanceId: process.argv[2], // a process that restarts gets its partitions back at once
    sessionTimeout: 10_000, // under another name it waits so long; after 30 seconds it would give up
    bootstrapBrokers,
    deserializers: stringDeserializers,
    autocommit: false // it commits comments that still wait in memory: a crash would skip them
  })
  const comments = await consumer.consume({ topics: ['comments'], mode, fallbackMode: 'earliest' })

  const isMine = ({ partition }) => consumer.assignments?.some(({ partitions }) => partitions.includes(partition))
  const next = new Map() // partition -> the offset after its last comment that is handled
  const handled = new Map() // partition -> this comment, while it is not committed
  let commits = Promise.resolve() // one after the other: each joins the group again if that has changed
  function commit () {
    commits = commits.then(async () => {
      const last = [...handled.values()]
      handled.clear()
      for (const comment of last) if (isMine(comment)) await comment.commit()
    })
    return commits
  }
  const timer = setInterval(commit, 500)

  let stopping = false
  process.once('SIGTERM', () => {
    stopping = true
    comments.close() // ends the loop also when no comment comes
  })
  for await (const comment of comments) {
    if (stopping) break
    // When a process joins or leaves, the client still has comments in memory that others handle now, or reads some again.
    if (!isMine(comment) || comment.offset < next.get(comment.partition)) continue
    const content = parse(comment)
    if (content) await handle({ video: comment.key, partition: comment.partition, ...content })
    next.set(comment.partition, comment.offset + 1n)
    handled.set(comment.partition, comment)
  }
  clearInterval(timer)
  await commit()
  await consumer.close()
}

// A comment that cannot be read is skipped, because nobody misses it. Without this, it would stop its group for good.
function parse ({ partition, offset, value }) {
  try {
    return JSON.parse(value)
  } catch (error) {
    console.error(`skipped the comment at offset ${offset} of partition ${partition}: ${error.message}`)
  }
}
