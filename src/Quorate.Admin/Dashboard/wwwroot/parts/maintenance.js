// What an operator does to a keyspace from its page, where the server allows it: another leader, no history, no alarm. Never a fault.
import { html, useState } from "../view.js";
import { visible } from "./bytes.js";
import { askAs } from "./keys/ask.js";

export function Maintenance({ state, group }) {
  const [said, setSaid] = useState(null);
  if (!state.can?.actions || state.lab) return null; // In the lab there is more to do, elsewhere.
  const run = (what, body) => askAs(`maintenance/${what}`, { keyspace: group.keyspace, ...body }).then(({ done }) => setSaid({ text: done }), (error) => setSaid({ text: error.message, isBad: true }));
  const others = group.replicas.filter((replica) => replica.up && replica.name !== group.leader && replica.role !== "learner");
  return html`<p class="key-buttons">
    ${others.length > 0 && (state.from === group.leader
      ? others.map((replica) => html`<button key=${replica.name} onClick=${() => run("move-leader", { to: replica.name })}>Transfer leadership to ${replica.name}</button>`)
      : html`<span class="quiet">To transfer leadership, open the console of ${group.leader ?? "the leader"}.</span>`)}
    ${(group.kind ?? "etcd") === "etcd" && html`<${Sure} text="Compact history" sure="Discard all earlier versions" run=${() => run("compact")} />`}
    <button onClick=${() => run("disarm")}>Disarm alarms</button>
    ${said && html`<span role="status" class=${said.isBad ? "bad" : ""}>${visible(said.text)}</span>`}
  </p>`;
}

/** A button that asks once more, so that no slip of the mouse does it. */
export function Sure({ text, sure, run }) {
  const [isAsked, setAsked] = useState(false);
  return isAsked
    ? html`<button class="bad" onClick=${() => { setAsked(false); run(); }}>${sure}</button> <button onClick=${() => setAsked(false)}>Cancel</button>`
    : html`<button onClick=${() => setAsked(true)}>${text}</button>`;
}
