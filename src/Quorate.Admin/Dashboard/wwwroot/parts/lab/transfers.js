// The transfers across protocols: their counts, and whether every audit has found them whole.
import { html } from "../../view.js";
import { visible } from "../bytes.js";
import { count } from "../format.js";

const marks = { legal: "✓", violated: "✗" };

export function Transfers({ of = {}, change }) {
  const { kind = "none", on, checked, acknowledged, refused, unknown, unknownInAll, unknownInNone, total, violation, problem } = of;
  const text = violation ? "Transfers: VIOLATED"
    : kind === "legal" ? `Transfers atomic so far: ${count(checked)} checked`
    : on ? "Transfers: waiting for the first audit" : "Transfers";
  const counts = acknowledged !== undefined && [
    `${count(acknowledged)} acknowledged, ${count(refused)} refused, ${count(unknown)} unknown`,
    unknown > 0 && ` (${count(unknownInAll)} took effect, ${count(unknownInNone)} did not)`,
    total !== undefined && `; total balance ${count(total)}`,
  ].filter(Boolean).join("");
  return html`
    <section class=${`transfers ${kind}`} aria-label="Transfers">
      <p>
        <b>${marks[kind] && html`<i aria-hidden="true">${marks[kind]}</i> `}${text}</b>
        ${" "}<small>${counts || "Move money between Redis and DynamoDB, and record it in a topic and a queue."}</small>
        ${violation && html`<span class="bad" role="alert">${visible(violation)}</span>`}
        ${problem && !violation && html`<span class="warn">The check cannot proceed: ${problem}</span>`}
      </p>
      <button onClick=${() => change({ on: !on })}>${on ? "Stop transfers" : "Start transfers"}</button>
    </section>`;
}
