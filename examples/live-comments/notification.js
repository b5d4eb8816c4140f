// Notifies a video's creator of each comment, through a slow service.
import { setTimeout } from 'node:timers/promises'
import { eachComment } from './group.js'

await eachComment('notification', async ({ video, id }) => {
  if (!id) return
  await setTimeout(5) // simulates the request to the service
  console.log(video, id)
})
