// Human-readable formatting of numbers and times.
const whole = new Intl.NumberFormat("en", { maximumFractionDigits: 0 });
const short = new Intl.NumberFormat("en", { notation: "compact", maximumFractionDigits: 1 });

export const count = (n) => (n == null ? "?" : whole.format(n));
export const brief = (n) =>
  n == null ? "?" : n < 10 && n % 1 ? n.toFixed(1) : n < 10_000 ? whole.format(n) : short.format(n);
export const measured = (n) => (n == null ? "–" : brief(n));
export const plural = (n, word) => `${count(n)} ${word}${n === 1 ? "" : "s"}`;

export function bytes(n) {
  if (n == null) return "?";
  const units = ["B", "kB", "MB", "GB", "TB", "PB"];
  let i = 0;
  for (; n >= 1000 && i < units.length - 1; ++i) n /= 1000;
  return `${i && n < 10 ? n.toFixed(1) : Math.round(n)} ${units[i]}`;
}

/** "45 s", "3m 20s", "2h 5m", "4d 3h", matching the CLI. */
export function duration(seconds) {
  if (seconds == null) return "–";
  const whole = Math.floor(seconds);
  if (whole < 60) return `${whole} s`;
  const [size, unit, smaller, next] =
    whole < 3600 ? [60, "m", 1, "s"] : whole < 86400 ? [3600, "h", 60, "m"] : [86400, "d", 3600, "h"];
  return `${Math.floor(whole / size)}${unit} ${Math.floor((whole % size) / smaller)}${next}`;
}

/** Formats "PreparingRebalance" as "Preparing rebalance". */
export const state = (name) => name.replace(/(?<=[a-z])[A-Z]/g, (letter) => ` ${letter.toLowerCase()}`);

const pad = (n, width = 2) => String(n).padStart(width, "0");
export function time(ms) {
  if (ms == null) return "–";
  const t = new Date(ms);
  const clock = `${pad(t.getHours())}:${pad(t.getMinutes())}:${pad(t.getSeconds())}.${pad(t.getMilliseconds(), 3)}`;
  return t.toDateString() === new Date().toDateString()
    ? clock
    : `${t.getFullYear()}-${pad(t.getMonth() + 1)}-${pad(t.getDate())} ${clock}`;
}
