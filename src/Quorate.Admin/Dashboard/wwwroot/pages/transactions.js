// Transactions across shards. The rates come with the live state; the keys and the open ones are asked of the shards.
import { html } from "../view.js";
import { ask } from "../live.js";
import { Bytes } from "../parts/bytes.js";
import { Chart } from "../parts/chart.js";
import { count, span } from "../parts/format.js";
import { remember } from "../parts/history.js";
import { usePolled } from "../parts/polling.js";
import { Table, useFirst } from "../parts/table.js";
import { Level } from "../parts/tags.js";

const Overdue = 10_000; // ms, as for the metric quorate_transaction_overdue_parts.
const MaxRows = 100; // The server sends no more.

const outcomes = [
  { name: "committed", title: "Committed", help: "All parts took effect." },
  { name: "condition_failed", title: "Aborted: false condition", help: "A value had changed, or a receipt was stale.", isAbort: true },
  { name: "conflict", title: "Aborted: conflict", help: "Other transactions kept the keys locked.", isAbort: true },
  { name: "refused", title: "Aborted: refused", help: "A part was invalid, or lacked a right or space.", isAbort: true },
  { name: "unavailable", title: "Aborted: unavailable", help: "A shard had no leader, or was overloaded.", isAbort: true },
  { name: "unknown", title: "Unknown outcome", help: "The coordinator did not respond in time." },
  { name: "repeated", title: "Repeated", help: "A retry got the stored outcome of its id." },
];

const sumOf = (counts, some) => counts && some.reduce((sum, { name }) => sum + counts[name], 0);

const commits = remember("commits", (state) => state.transactions?.rates.committed);
const aborts = remember("aborts", (state) => sumOf(state.transactions?.rates, outcomes.filter((one) => one.isAbort)));
const slowest = remember("transactions-p99", (state) => state.transactions?.p99);

export function Transactions({ state }) {
  const { value, error } = usePolled(() => ask("transactions"), "transactions");
  return html`
    <div class="head"><h1>Transactions</h1></div>
    ${value?.isUpgraded === false && html`<p><${Level} of="info" /> Rates and contended keys appear once all members
      have confirmed that they run this release.</p>`}
    ${state.transactions && html`<${Rates} of=${state.transactions} />`}
    ${error && html`<p class="bad" role="alert">${error.message}</p>`}
    ${!value && !error && html`<p class="quiet">Asking the shards…</p>`}
    ${value?.silent.length > 0 && html`<p><${Level} of="warn" /> The lists may be incomplete, because some shards did
      not respond: ${value.silent.join(", ")}.</p>`}
    <div class="pair">
      ${state.transactions && html`<${Outcomes} of=${state.transactions} />`}
      ${value && html`<${Open} all=${value.open} />`}
    </div>
    ${value?.isUpgraded && html`<${Contended} keys=${value.contended} />`}`;
}

const Rates = ({ of }) => html`
  <section class="card charts" aria-label="Recent transactions">
    <${Chart} title="Commits per second" lines=${[{ of: commits, colour: "blue" }]} />
    <${Chart} title="Aborts per second" lines=${[{ of: aborts, colour: "red" }]} />
    ${slowest.values.length > 0 && html`
      <${Chart} title="Latency (p99)" lines=${[{ of: slowest, colour: "green" }]} format=${span} />`}
  </section>
  ${of.without.length > 0 && html`
    <p><${Level} of="warn" /> The rates and totals lack the transactions of ${of.without.join(", ")}.</p>`}`;

function Outcomes({ of: { rates, totals } }) {
  const all = sumOf(totals, outcomes);
  return html`<section class="card"><h2>Outcomes</h2>
    <${Table} label="Outcomes" rows=${outcomes} keyOf=${(one) => one.name} columns=${[
      { title: "Outcome", cell: (one) => html`<span title=${one.help}>${one.title}</span>` },
      { title: "Per second", cell: (one) => count(rates[one.name]), isNumber: true },
      { title: "Total", cell: (one) => count(totals[one.name]), isNumber: true, help: "Since each member started" },
    ]} />
    ${all > 0 && html`<p class="quiet">Attempts per transaction: ${count(totals.attempts / all)}.
      ${" "}A conflict causes another attempt.</p>`}
  </section>`;
}

function Contended({ keys }) {
  const [rows, more] = useFirst(keys.map((key, place) => ({ ...key, place })), 10);
  return html`<section class="card"><h2>Contended keys</h2>
    ${rows.length === 0 ? html`<p class="quiet">No transaction has met a lock or a false condition in the last minute.</p>` : html`
      <${Table} label="Contended keys" rows=${rows} keyOf=${(key) => key.place} columns=${[
        { title: "Key", cell: (key) => html`<${Key} of=${key} />` },
        { title: "Keyspace", cell: (key) => key.keyspace },
        { title: "Locked", cell: (key) => count(key.locked), isNumber: true, help: "How often a transaction found the key locked" },
        { title: "False conditions", cell: (key) => count(key.falseConditions), isNumber: true, help: "How often a condition on the key was false" },
        { title: "Within", cell: (key) => span(key.first), isNumber: true, help: "The time since the first conflict that is counted" },
        { title: "Last", cell: (key) => `${span(key.last)} ago`, isNumber: true },
      ]} />${more}`}
  </section>`;
}

const Key = ({ of }) => (
  of.isWholeShard ? html`<span class="quiet">a whole shard</span>`
  : of.key64 === undefined ? html`<span class="quiet" title="You need the right to read the whole keyspace.">hidden</span>`
  : html`<${Bytes} of=${of.key64} isCut=${of.isCut} />${of.isCut && html`<span class="quiet"> (truncated)</span>`}`);

function Open({ all }) {
  const [rows, more] = useFirst(all, 6);
  return html`<section class="card">
    <h2>Open transactions ${all.length === MaxRows && html`<span class="quiet">(the oldest ${MaxRows})</span>`}</h2>
    ${all[0]?.age >= Overdue && html`<p><${Level} of="bad" /> A transaction is overdue, and its keys stay locked.
      ${" "}Check that its coordinator has a quorum, and see <code>quorate transaction list</code>.</p>`}
    ${rows.length === 0 ? html`<p class="quiet">No transaction holds a lock.</p>` : html`
      <${Table} label="Open transactions" rows=${rows} keyOf=${(one) => one.attempt} columns=${[
        { title: "Attempt", cell: (one) => html`<span class="mono">${one.attempt}</span>` },
        { title: "Age", cell: (one) => span(one.age), isNumber: true, help: "By the shard's clock, which stops without a leader" },
        { title: "Locks", cell: (one) => count(one.locks), isNumber: true },
        { title: "Locked in", cell: (one) => one.keyspaces.join(", ") },
        { title: "Coordinator", cell: (one) => (one.coordinator === "" ? "a deleted keyspace" : one.coordinator) },
      ]} />${more}`}
  </section>`;
}
