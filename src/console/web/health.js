// The cluster's health, which the navigation, the banners and the tables share, so that they agree.
import { createContext } from "./vendor/preact.js";
import { useContext, useRef } from "./vendor/hooks.js";
import { usePolling } from "./api.js";
import { html, to } from "./components.js";
import { Banner, Pill } from "./icons.js";
import { count, plural } from "./format.js";

export const severities = ["critical", "warning", "notice"];
const findingsMaxAgeMs = 600_000; // as far as the doctor looks back

export const HealthContext = createContext();
/** Returns { brokers, doctor, findings }: the response of /api/health, the doctor's polling state, and its findings. */
export const useHealth = () => useContext(HealthContext);

/**
 * The value for HealthContext. The doctor is expensive, so it runs only while `needsDoctor`; other pages show its last
 * findings. Those are dropped when a broker fails or returns.
 */
export function useHealthPolling(needsDoctor) {
  const { data: brokers } = usePolling("health", 5000);
  const outage = outageOf(brokers);
  const path = outage ? `doctor?${new URLSearchParams({ outage })}` : "doctor"; // a new path restarts the polling
  const polled = usePolling(needsDoctor && path, 60_000);
  const last = useRef({});
  if (polled.data && polled.at !== last.current.at) last.current = { ...polled, outage };
  const isCurrent = last.current.outage === outage && Date.now() - last.current.at < findingsMaxAgeMs;
  const doctor = { data: isCurrent ? last.current.data : undefined, error: polled.error };
  return { brokers, doctor, findings: doctor.data?.findings ?? [] };
}

export const missingBrokers = (brokers) => (brokers ? [...brokers.down, ...brokers.unresponsive] : []);
export const runningBrokers = (brokers) => brokers.brokers - missingBrokers(brokers).length;

/** The most severe of the findings that are problems, as { tone, found }, or null. */
export function worst(findings) {
  const tone = ["critical", "warning"].find((severity) => findings.some((f) => f.severity === severity));
  return tone ? { tone, found: findings.filter((f) => f.severity === tone) } : null;
}

/** Names the most severe problem among the findings, for a row of a table. */
export function Problem({ findings }) {
  const { tone, found } = worst(findings) ?? {};
  return tone && html`<${Pill} tone=${tone} title="${tone}: ${found[0].summary}">${found[0].pitfall}<//>`;
}

const named = (ids, state) =>
  ids.length > 0 && (ids.length === 1 ? `Broker ${ids[0]} is ${state}` : `Brokers ${ids.join(", ")} are ${state}`);

/** The outage as a sentence without its period, or an empty string. */
const outageOf = (brokers) =>
  [
    brokers && named(brokers.down, "down"),
    brokers && named(brokers.unresponsive, "not responding"),
    brokers?.has_controller === false && "No controller is active",
  ]
    .filter(Boolean)
    .join(". ");

/** Shown on every page while a broker or the controller is missing. */
export function Outage({ children }) {
  const { brokers } = useHealth();
  const outage = outageOf(brokers);
  if (!outage) return null;
  return html`
    <${Banner} tone="critical" title="Critical: ${outage}.">
      <p>
        <a href=${to("brokers")}>${runningBrokers(brokers)} of ${plural(brokers.brokers, "broker")}</a>
        ${runningBrokers(brokers) === 1 ? " is" : " are"} running. ${children}
      </p>
    <//>
  `;
}

/** Such as "2 of 26 partitions and 1 of 50 internal partitions are offline." Empty if none is affected. */
function affected(user, internal, field, state) {
  const parts = [
    user[field] > 0 && `${count(user[field])} of ${plural(user.partitions, "partition")}`,
    internal[field] > 0 && `${count(internal[field])} of ${plural(internal.partitions, "internal partition")}`,
  ].filter(Boolean);
  return parts.length ? `${parts.join(" and ")} ${user[field] + internal[field] === 1 ? "is" : "are"} ${state}.` : "";
}

/** The overview's summary. `user` and `internal` are { partitions, offline, under_replicated } of those topics. */
export function Verdict({ user, internal }) {
  const { brokers, doctor, findings } = useHealth();
  const offline = affected(user, internal, "offline", "offline");
  const underReplicated = affected(user, internal, "under_replicated", "under-replicated");
  if (outageOf(brokers)) return html`<${Outage}>${offline} ${underReplicated}<//>`;
  const banner = (tone, title, text) =>
    html`<${Banner} tone=${tone} title=${title}>${text && html`<p>${text}</p>`}<//>`;
  if (offline) return banner("critical", `Critical: ${offline}`, underReplicated);
  const online = user.partitions > 0 ? "All partitions are online." : "There are no topics yet.";
  const { tone, found } = worst(findings) ?? {};
  if (tone === "critical")
    return banner(tone, `The doctor has found ${plural(found.length, "critical problem")}.`, underReplicated || online);
  if (underReplicated) return banner("warning", `Warning: ${underReplicated}`);
  if (tone) return banner(tone, `The doctor has ${plural(found.length, "warning")}.`, online);
  if (doctor.data?.not_examined.length > 0)
    return banner(undefined, online, "The doctor could not examine everything.");
  if (doctor.data && !doctor.error) return banner("good", "The cluster is healthy.", online);
  return banner(undefined, online, doctor.error ? "Diagnostics have failed." : "Diagnostics are still running …");
}
