// One keyspace in a run of the CAP comparison: a mark for each request, the figures, and the conflicts.
import { html } from "../../view.js";
import { span } from "../format.js";
import { Facts, Table } from "../table.js";

const shapes = {
  o: { title: "answered", y: 2, height: 14 },
  s: { title: "answered, but stale", y: 8, height: 8 },
  r: { title: "refused", y: 2, height: 3 },
  u: { title: "timeout or unknown outcome", y: 13, height: 3 },
};

export const share = (part, whole) => (whole > 0 ? `${Math.round(100 * part / whole)} %` : "");

const Marks = ({ marks, cut = 0, healed = 0 }) => html`
  <svg class="cap-marks" viewBox=${`0 0 ${marks.length} 18`} preserveAspectRatio="none" aria-hidden="true">
    <rect class="partition" x=${cut} width=${healed - cut} height="18" />
    ${[...marks.matchAll(/(\w)\1*/g)].map(({ 0: same, 1: mark, index }) => html`
      <rect class=${mark} x=${index} width=${same.length} y=${shapes[mark].y} height=${shapes[mark].height} />`)}
  </svg>`;

export const Legend = () => html`<p class="cap-legend quiet">
  ${Object.entries(shapes).map(([mark, { title }]) => html`<span><${Marks} marks=${mark} /> ${title}</span>`)}
  <span><${Marks} marks=" " healed=${1} /> partition (time runs to the right)</span></p>`;

export function Side({ title, detail, run, side }) {
  const members = Object.entries(side.members).map(([name, member]) => ({ name, ...member }));
  const answered = (kind) => (member) => `${member[kind].ok} of ${member[kind].sent}`;
  return html`<section class="card" aria-label=${title}><h2>${title} <span class="quiet">${detail}</span></h2>
    ${members.map((member) => html`<div class="cap-member">${["writes", "reads"].map((kind) => html`
      <div class="cap-lane"><span>${member.name} ${kind}</span>
        <${Marks} marks=${member[kind].marks} cut=${run.cut} healed=${run.healed} /></div>`)}</div>`)}
    <h3>Answered during the partition</h3>
    <${Table} label="Answers" rows=${members} keyOf=${(member) => member.name} columns=${[
      { title: "Client of", cell: ({ name }) => (name === run.isolate ? `${name} (isolated)` : name) },
      { title: "Writes", cell: answered("writes"), isNumber: true },
      { title: "Reads", cell: answered("reads"), isNumber: true },
      { title: "Stale reads", cell: ({ reads }) => reads.stale, isNumber: true },
      { title: "Stale by up to", cell: ({ reads }) => reads.stale > 0 && span(reads.staleness), isNumber: true },
    ]} />
    <${Facts} of=${{
      "Time to converge": span(side.converged),
      "Writes lost in conflicts": side.conflicts?.length,
      "Acknowledged items missing": side.missing,
      "Applied, but not acknowledged": side.unacknowledged,
    }} />
    ${side.conflicts?.length > 0 && html`<details><summary>Show the conflicts</summary>
      <${Table} label="Conflicts" rows=${side.conflicts} keyOf=${(one) => one.key + one.lost} columns=${[
        { title: "Item", cell: (one) => one.key },
        { title: "Lost write", cell: (one) => `from ${one.lost}, ${one.wasAcknowledged ? "" : "not "}acknowledged` },
        { title: "Final value", cell: (one) => `from ${one.kept}` },
      ]} /></details>`}
  </section>`;
}
