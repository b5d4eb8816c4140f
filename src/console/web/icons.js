// Icons, and the pills and banners that show a severity. Each severity has its own shape and word, not only a color.
import { h } from "./vendor/preact.js";
import htm from "./vendor/htm.js";
import icons from "./vendor/icons.js";

const html = htm.bind(h);

/** A decorative icon. tools/update_page_libraries lists the names. */
export const Icon = ({ name }) =>
  html`<svg class="icon" viewBox="0 0 24 24" aria-hidden="true">${icons[name].map(([tag, rest]) => h(tag, rest))}</svg>`;

const toneIcons = {
  critical: "octagon-x",
  warning: "triangle-exclamation-point",
  notice: "info",
  good: "circle-check",
};

/** A short status. `tone` is one of the doctor's severities, "good", or missing for a neutral label. */
export function Pill({ tone, icon = toneIcons[tone], title, children }) {
  return html`<span class="pill ${tone ?? ""}" title=${title}>${icon && html`<${Icon} name=${icon} />`}${children}</span>`;
}

export function Banner({ tone, title, children }) {
  return html`
    <div class="banner ${tone ?? ""}" role="status">
      <${Icon} name=${toneIcons[tone] ?? "info"} />
      <div><b>${title}</b>${children}</div>
    </div>
  `;
}
