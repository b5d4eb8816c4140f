// Counts the visible comments per video. The state is kept in memory, so it replays the topic at startup.
import { eachComment } from './group.js'

const visible = new Map() // video -> ids; a set makes redelivery harmless

await eachComment('ranking', ({ video, id, hides }) => {
  if (!visible.has(video)) visible.set(video, new Set())
  if (hides) visible.get(video).delete(hides)
  else visible.get(video).add(id)
}, 'earliest')
for (const [video, ids] of visible) console.log(video, ids.size)
