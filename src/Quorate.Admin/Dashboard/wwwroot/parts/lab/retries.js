// The runs of the lesson on overload, second by second: what was sent, what succeeded in time, and the latency.
import { html } from "../../view.js";

const runs = [["", "Immediate retries"], ["WithBackoff", "Backoff"], ["WithRefusals", "Backoff and refusals"]];
const FullBar = 200; // Attempts per second.

export function Retries({ facts }) {
  const done = runs.filter(([suffix]) => facts[`seconds${suffix}`]);
  if (done.length === 0) return html`<p class="quiet">Each step draws its run here when it has ended.</p>`;
  const height = (rate) => ({ height: `${(100 * rate) / FullBar}%` });
  return html`
    <p class="legend"><i class="refused" /> attempts <i class="ok" /> succeeded in time
      <span>line: capacity; numbers: latency in s</span></p>
    ${done.map(([suffix, title]) => html`
      <h3>${title}</h3>
      <ol class="retries">${facts[`seconds${suffix}`].map(([sent, succeeded, latency]) => html`
        <li title=${`${sent} attempts, ${succeeded} succeeded, latency ${latency} s`}>
          <div><i style=${height(sent)} /><i class="ok" style=${height(succeeded)} />
            <i class="limit" style=${height(facts.capacity)} /></div>
          ${latency.toFixed(1)}</li>`)}</ol>`)}`;
}
