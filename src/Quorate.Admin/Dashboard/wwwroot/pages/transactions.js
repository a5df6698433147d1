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
  { name: "read", title: "Read only", help: "The transaction changed nothing. Client libraries read in this way." },
  {
    name: "condition_failed", title: "Aborted: value conflict", isAbort: true,
    help: "A condition was false: a value had changed, or a receipt was stale. Client libraries then run again.",
  },
  { name: "conflict", title: "Aborted: lock conflict", help: "Other transactions kept keys locked.", isAbort: true },
  { name: "refused", title: "Aborted: refused", help: "The request cannot succeed as it is.", isAbort: true },
  { name: "unavailable", title: "Aborted: unavailable", help: "A shard had no leader, or was busy.", isAbort: true },
  { name: "unknown", title: "Unknown outcome", help: "The coordinator did not respond in time." },
  { name: "repeated", title: "Repeated", help: "A retry got the stored outcome of its id." },
];

const refusals = [
  { name: "missing", title: "Refused: not found", help: "A keyspace, table, topic or queue does not exist." },
  { name: "invalid", title: "Refused: invalid", help: "A part is malformed, or does not fit the data." },
  { name: "denied", title: "Refused: denied", help: "A login or a permission is missing." },
  { name: "too_large", title: "Refused: too large", help: "The keys and values exceed a limit." },
  { name: "no_space", title: "Refused: no space", help: "A quota is reached, a disk is full, or an alarm is raised." },
  { name: "duplicate", title: "Refused: duplicate", help: "An earlier request had its id or idempotency key." },
];

const sumOf = (counts, some) => counts && some.reduce((sum, { name }) => sum + (counts[name] ?? 0), 0);

// The server's "committed" includes the reads. During an upgrade it reports neither reads nor reasons.
const withoutReads = (counts) => counts && { ...counts, committed: Math.max(0, counts.committed - (counts.read ?? 0)) };

const commits = remember("commits", (state) => withoutReads(state.transactions?.rates)?.committed);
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

function Outcomes({ of }) {
  const [rates, totals] = [of.rates, of.totals].map(withoutReads);
  const all = sumOf(totals, outcomes);
  const reasons = refusals.filter(({ name }) => totals[name] > 0);
  const rows = outcomes.filter(({ name }) => name in totals)
    .flatMap((one) => (one.name === "refused" && reasons.length > 0 ? reasons : [one]));
  return html`<section class="card"><h2>Outcomes</h2>
    <${Table} label="Outcomes" rows=${rows} keyOf=${(one) => one.name} columns=${[
      { title: "Outcome", cell: (one) => html`${one.title}<small class="quiet meaning">${one.help}</small>` },
      { title: "Per second", cell: (one) => count(rates[one.name]), isNumber: true },
      { title: "Total", cell: (one) => count(totals[one.name]), isNumber: true, help: "Since each member started" },
    ]} />
    ${all > 0 && "retries" in totals && html`<p class="quiet">Attempts per transaction:${" "}
      ${(1 + totals.retries / all).toFixed(2)}. The server retries after a lock conflict or a leader change.</p>`}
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
