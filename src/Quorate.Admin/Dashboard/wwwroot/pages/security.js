// The ports and keyspaces that anonymous clients can use. The server asks every member, so the page loads on request.
import { html, useEffect, useState } from "../view.js";
import { ask } from "../live.js";
import { count } from "../parts/format.js";
import { Table, useFirst } from "../parts/table.js";
import { Level } from "../parts/tags.js";

const titles = { open: "Open", unknown: "Unknown", unencrypted: "Unencrypted", closed: "Closed" };

// A fix starts with the usual remedy, and may go on with an alternative for its entry alone.
const remediesOf = ({ fix }) => {
  const [usual, ...others] = fix.replace(/\.$/, "").split(", or ");
  return [usual && `${usual}.`, others.length > 0 && `Or ${others.join(", or ")}.`];
};

const grouped = (entries, keyOf) => [...Map.groupBy(entries, (entry) => JSON.stringify(keyOf(entry))).values()];

/** Groups the entries that one remedy fixes. */
const findingsOf = (entries) => grouped(entries, (entry) => [entry.state, remediesOf(entry)[0]]);

export function Security() {
  const [list, setList] = useState(null); // { locked, entries }, or { problem }
  const load = () => ask("security").then(setList, (error) => setList({ problem: error.message }));
  useEffect(() => { load(); }, []);
  const entries = list?.entries ?? [];
  const closed = entries.filter((entry) => entry.state === "closed");
  const findings = findingsOf(entries.filter((entry) => entry.state !== "closed"));
  const isLocal = entries.every((entry) => entry.state !== "unknown" && (entry.type !== "port" || entry.loopback));
  return html`
    <div class="head"><h1>Security</h1><button onClick=${load}>Check again</button></div>
    ${!list && html`<p class="quiet">Asking the members…</p>`}
    ${list?.problem && html`<p class="bad" role="alert">${list.problem}</p>`}
    ${list?.entries && html`
      ${isLocal && html`<p>All ports listen on loopback, so only programs on the same machine can connect.</p>`}
      <section class="card"><h2>Needs attention</h2>
        ${findings.map((same) => html`<${Finding} key=${same[0].name} entries=${same} isLocal=${isLocal} />`)}
        ${findings.length === 0 && html`
          <p><${Level} of="good" /> No port or keyspace is open to anonymous clients.</p>`}
      </section>`}
    ${closed.length > 0 && html`<section class="card"><h2>Closed</h2>
      <${Entries} label="Closed" entries=${closed} /></section>`}`;
}

function Finding({ entries, isLocal }) {
  const [first] = entries;
  const isExposed = first.state === "open" && !isLocal && entries.some((entry) => !entry.loopback);
  const hasOneReason = entries.every((entry) => entry.reason === first.reason);
  const reason = entries.length === 1 ? first.reason : first.reason.replace(/^It /, "Each ");
  const fix = entries.length === 1 ? first.fix : remediesOf(first)[0];
  return html`<div class="finding">
    <p><${Level} of=${isExposed ? "bad" : "warn"} /> <b>${titles[first.state]}: ${subjectOf(entries)}</b></p>
    <p>${hasOneReason ? reason : first.state === "open" && "Clients need no login."} ${fix}</p>
    ${entries.length > 1 && html`<details><summary>Show all ${count(entries.length)}</summary>
      <${Entries} label=${subjectOf(entries)} entries=${entries} hidesReason=${hasOneReason} /></details>`}
  </div>`;
}

// For example "the cluster, 6 keyspaces, 24 ports".
function subjectOf(entries) {
  const typeOf = (entry) => (entry.name.startsWith("peer port") ? "peer port" : entry.type);
  return grouped(entries, typeOf).map(([first, ...others]) => (
    first.type === "cluster" ? "the cluster"
    : others.length === 0 ? first.name : `${count(others.length + 1)} ${typeOf(first)}s`)).join(", ");
}

// Ports that differ only in their member share a row.
function Entries({ label, entries, hidesReason }) {
  const [rows, more] = useFirst(grouped(entries, (entry) => [entry.reason, entry.fix, entry.loopback]));
  const reach = ([entry]) => entry.type === "port" && (entry.loopback ? "Loopback only" : "Network");
  const names = (same) => html`<div>${same.map((entry) => html`
    <p key=${entry.name} class="name">${entry.name}</p>`)}</div>`;
  return html`<${Table} label=${label} rows=${rows} keyOf=${([entry]) => entry.name} columns=${[
    { title: "Port or keyspace", cell: names },
    { title: "Reach", cell: reach },
    { title: "Reason", cell: ([entry]) => !hidesReason && entry.reason, isWide: true },
    { title: "Another fix", cell: ([entry]) => remediesOf(entry)[1], isWide: true },
  ]} />${more}`;
}
