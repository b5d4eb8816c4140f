// Counts the visible comments of each video. It keeps them in memory, so it reads all comments again when it starts.
import { eachComment } from './group.js'

const visible = new Map() // video -> ids; a record that comes again changes nothing

await eachComment('ranking', ({ video, id, hides }) => {
  if (!visible.has(video)) visible.set(video, new Set())
  if (hides) visible.get(video).delete(hides)
  else visible.get(video).add(id)
}, 'earliest')
for (const [video, ids] of visible) console.log(video, ids.size)
