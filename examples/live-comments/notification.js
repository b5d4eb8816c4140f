// Tells the maker of a video about each comment, by a slow service.
import { setTimeout } from 'node:timers/promises'
import { eachComment } from './group.js'

await eachComment('notification', async ({ video, id }) => {
  if (!id) return
  await setTimeout(5) // stands for the request to the service
  console.log(video, id)
})
