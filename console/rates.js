// Records a second, from how far the ends of partitions move between two looks.
const smoothing = 0.4;
const remembered = 60;
const topics = new Map(); // name -> { at, ends, rates, history }

/** Call with each new answer of /api/topics. */
export function note(list, at) {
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
    const history = last && !last.isFirst ? [...last.history, sum(rates)].slice(-remembered) : [];
    topics.set(topic, { at, ends, rates, history, isFirst: !last });
  }
}

const sum = (numbers) => numbers.reduce((a, b) => a + b, 0);
const measured = (topic) => (topics.get(topic)?.isFirst === false ? topics.get(topic) : null);
/** Empty until the second look. */
export const ratesOf = (topic) => measured(topic)?.rates ?? [];
/** Null until the second look. */
export const rateOf = (topic) => (measured(topic) ? sum(measured(topic).rates) : null);
export const historyOf = (topic) => topics.get(topic)?.history ?? [];

/** The history of all these topics together. */
export function historyOfAll(names) {
  const each = names.map(historyOf);
  const longest = Math.max(0, ...each.map((h) => h.length));
  return Array.from({ length: longest }, (_, i) => sum(each.map((h) => h[h.length - longest + i] ?? 0)));
}

/** The partition that gets much more than its share, or null. `weights` are rates, or records if nothing moves. */
export function hotPartition(weights) {
  const total = sum(weights);
  if (weights.length < 2 || total <= 0) return null;
  const share = Math.max(...weights) / total;
  return share >= Math.min(0.9, 3 / weights.length) && total >= 10 ? { partition: weights.indexOf(Math.max(...weights)), share } : null;
}
