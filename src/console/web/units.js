// Config values in human units. The last part of a config's name gives its unit.
import { plural } from "./format.js";

const timeUnits = { day: 86_400_000, hour: 3_600_000, minute: 60_000, second: 1000 };
const suffixMs = { ms: 1, seconds: 1000, secs: 1000, minutes: 60_000, hours: 3_600_000 };
const longMax = "9223372036854775807";
// Negative values mean something different for each config. Those that are not listed are shown as they are.
const specialValues = [
  [/local\.retention\.(ms|bytes)$/, "-2", "same as total retention"],
  [/retention\.(ms|minutes|hours)$/, "-1", "forever"],
  [/retention\.bytes$/, "-1", "no limit"],
];

/** Exact, in at most two units: "7 days", "1 hour 30 minutes", "250 ms". */
function exactDuration(ms) {
  const parts = [];
  let rest = ms;
  for (const [unit, size] of Object.entries(timeUnits)) {
    if (rest >= size) parts.push(plural(Math.floor(rest / size), unit));
    rest %= size;
  }
  if (rest > 0 || ms === 0) parts.push(`${rest} ms`);
  return (parts.length > 2 ? "≈ " : "") + parts.slice(0, 2).join(" ");
}

/** In the unit that gives a round number, decimal or binary: "2.5 MB", "1 GiB"; otherwise "≈ 1 MiB". */
export function exactSize(n) {
  const binary = ["B", "KiB", "MiB", "GiB", "TiB", "PiB"];
  const decimal = ["B", "kB", "MB", "GB", "TB", "PB"];
  for (let power = binary.length - 1; power > 0; --power) {
    for (const [size, unit] of [
      [1024 ** power, binary[power]],
      [1000 ** power, decimal[power]],
    ])
      if (n >= size && n < size * 1024 && (n * 10) % size === 0) return `${n / size} ${unit}`;
  }
  const power = Math.min(binary.length - 1, Math.floor(Math.log2(Math.max(n, 1)) / 10));
  return power === 0 ? `${n} B` : `≈ ${Number((n / 1024 ** power).toFixed(1))} ${binary[power]}`;
}

/** "time", "size", "rate", or undefined for a config without a unit. */
function unitOf(name) {
  if (/bytes\.per\.second$|throttled\.rate$|_byte_rate$/.test(name)) return "rate";
  if (/\.bytes(\.between\.snapshots)?$|\.buffer\.size$/.test(name)) return "size";
  return Object.hasOwn(suffixMs, name.split(".").at(-1)) ? "time" : undefined;
}

/** The value in human units, or null if it reads best as it is. */
export function humanValue(name, value) {
  const special = specialValues.find(([pattern, text]) => text === value && pattern.test(name));
  if (special) return special[2];
  if (value === longMax) return "no limit";
  if (!/^\d{1,18}$/.test(value)) return null;
  const n = Number(value);
  const unit = unitOf(name);
  if (unit === "time") return exactDuration(n * suffixMs[name.split(".").at(-1)]);
  return unit ? exactSize(n) + (unit === "rate" ? "/s" : "") : null;
}
