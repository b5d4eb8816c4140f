// Computes each partition's records per second from the change in its end offset between polls.
const smoothing = 0.4;
const topics = new Map(); // name -> { at, ends, rates }

/** Call with the topics of each response. */
export function updateRates(list, at) {
  for (const { topic, partitions } of list) {
    const ends = partitions.map((p) => p.end_offset);
    const last = topics.get(topic);
    if (last && last.at === at) continue;
    const seconds = last ? (at - last.at) / 1000 : 0;
    const rates = ends.map((end, i) => {
      if (!last || end == null || last.ends[i] == null || seconds <= 0) return last?.rates[i] ?? 0;
      const now = Math.max(0, end - last.ends[i]) / seconds;
      const smooth = last.isFirst ? now : last.rates[i] + smoothing * (now - last.rates[i]);
      return smooth < 0.05 ? 0 : smooth;
    });
    topics.set(topic, { at, ends, rates, isFirst: !last });
  }
}

const sum = (numbers) => numbers.reduce((a, b) => a + b, 0);
const measured = (topic) => (topics.get(topic)?.isFirst === false ? topics.get(topic) : null);
/** Empty until the second poll. */
export const ratesOf = (topic) => measured(topic)?.rates ?? [];
/** Null until the second poll. */
export const rateOf = (topic) => (measured(topic) ? sum(measured(topic).rates) : null);

/**
 * The partition that gets much more than its share, by the doctor's threshold, or null.
 * `weights` are rates, or record counts for an idle topic.
 */
export function hotPartition(weights) {
  const total = sum(weights);
  if (weights.length < 2 || total <= 0) return null;
  const share = Math.max(...weights) / total;
  return share >= Math.max(0.1, Math.min(0.8, 3 / weights.length)) && total >= 10
    ? { partition: weights.indexOf(Math.max(...weights)), share }
    : null;
}
