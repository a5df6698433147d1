// The fields that choose a place in a topic. A choice is { position, offset, time }, as the user has typed it.
import { html } from "../../view.js";

/** A labelled list. `options` is an array of [value, text]. */
export const Select = ({ label, value, set, options }) => html`
  <label>${label}<select aria-label=${label} value=${value} onChange=${(event) => set(event.target.value)}>
    ${options.map(([option, text]) => html`<option key=${option} value=${option}>${text}</option>`)}</select></label>`;

export const PartitionSelect = ({ value, set, numbers, any }) => html`
  <${Select} label="Partition" value=${value} set=${set}
    options=${[["", any], ...numbers.map((number) => [String(number), String(number)])]} />`;

export function PositionFields({ label, choice, set, options }) {
  const input = (name) => ({
    required: true, value: choice[name] ?? "", onInput: (event) => set({ ...choice, [name]: event.target.value }),
  });
  return html`
    <${Select} label=${label} value=${choice.position} set=${(position) => set({ ...choice, position })}
      options=${[...options, ["offset", "Offset"], ["time", "Time"]]} />
    ${choice.position === "offset" && html`
      <label>Offset<input type="text" inputmode="numeric" pattern="[0-9]+" ...${input("offset")} /></label>`}
    ${choice.position === "time" && html`
      <label>Local time<input type="datetime-local" step="1" ...${input("time")} /></label>`}`;
}

/** The fields of a request for a choice. */
export const positionOf = ({ position, offset, time }) => ({
  position,
  ...(position === "offset" && { offset }),
  ...(position === "time" && { time: Math.max(0, new Date(time).getTime()) }),
});
