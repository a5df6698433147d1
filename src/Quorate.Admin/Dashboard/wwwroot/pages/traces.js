// Traced requests; one of them as a waterfall: what each node did for it, and when.
import { html, useRef } from "../view.js";
import { link } from "../route.js";
import { Bytes, textOf, bytesOf, visible } from "../parts/bytes.js";
import { causeOf } from "../parts/cause.js";
import { clock, span } from "../parts/format.js";
import { MemberChoice, Search } from "../parts/narrow.js";
import { Facts, Table, useFirst } from "../parts/table.js";

const Hold = 5000; // ms that the newest stays before the next one takes its place, as long as nobody has chosen one.
const MostKeyBytes = 64; // The server cuts longer ones.

const kinds = {
  queue: { text: "waiting in the request queue", most: "queueing" },
  log: { text: "appending to the Raft log", most: "reaching the leader" },
  sync: { text: "flushing the log to disk", most: "disk (fsync)" },
  replicate: { text: "waiting for a quorum", most: "replication" },
  confirm: { text: "confirming the leader", most: "leader confirmation" },
  apply: { text: "applying the command", most: "apply" },
};

const exact = (millis) => (millis < 10 ? `${millis.toFixed(2)} ms` : span(millis));

export function Traces({ state, route }) {
  const { find = "", node = "" } = route.query;
  const all = Object.entries(state.traces).map(([number, trace]) => ({ ...trace, number })).sort((one, other) => other.at - one.at);
  const some = all.filter((trace) => (!node || trace.node === node) && [trace.call, trace.client, trace.trace, trace.key64 && textOf(bytesOf(trace.key64), true)].join(" ").includes(find));
  const newest = useHeld(some);
  const [rows, more] = useFirst(some, 20);
  const shown = some.find((trace) => trace.number === route.rest[0]) ?? newest;
  return html`
    <div class="head"><h1>Traces</h1>
      <${MemberChoice} value=${node} state=${state} />
      <${Search} value=${find} /></div>
    ${!shown && html`<section class="card"><p class="quiet">${all.length > 0 ? "No trace matches the filter." : html`No traces yet. Send a request: <code>etcdctl put greeting hello</code>${state.lab && html`, or <a href=${link("lab")}>start the lab's load generator</a>`}.`}</p></section>`}
    ${shown && html`
      <section class="card trace" aria-label="Trace"><${Waterfall} of=${shown} /></section>
      <section class="card"><${Table} label="Traces" areLines rows=${rows} keyOf=${(trace) => trace.number} tone=${(trace) => (trace === shown ? "chosen" : "")} columns=${[
        { title: "Time", cell: (trace) => html`<a href=${link("traces", [trace.number], { find, node })} aria-current=${trace === shown ? "true" : undefined}>${clock(trace.at, true)}</a>` },
        { title: "Member", cell: (trace) => trace.node },
        { title: "Duration", cell: (trace) => exact(trace.took), isNumber: true },
        { title: "Request", cell: (trace) => html`<${Name} of=${trace} />`, isWide: true },
        { title: "Longest stage", cell: (trace) => kinds[longestOf(trace)?.[1]]?.most, isWide: true },
      ]} />${more}</section>`}`;
}

function useHeld(traces) {
  const held = useRef({});
  const known = traces.find((trace) => trace.number === held.current.number);
  if (known && Date.now() - held.current.since < Hold) return known;
  held.current = { number: traces[0]?.number, since: Date.now() };
  return traces[0];
}

const Name = ({ of }) => html`${of.call} ${of.key64 !== undefined && html`<${Bytes} of=${of.key64} isCut=${bytesOf(of.key64).length >= MostKeyBytes} />`}`;

// Of what the client has waited for, unless most of the time was spent outside these stages.
function longestOf(trace) {
  const own = trace.parts.filter(([node]) => node === trace.node).sort((one, other) => other[3] - one[3]);
  return causeOf(own.map(([, kind, , took]) => [kind, took]), trace.took) === "unknown" ? undefined : own[0];
}

function Waterfall({ of }) {
  const most = longestOf(of);
  const end = Math.max(of.took, ...of.parts.map(([, , from, took]) => from + took));
  const nodes = [...new Set([of.node, of.leader, ...of.parts.map(([node]) => node)])].filter((node) => node && (node === of.node || of.parts.some(([name]) => name === node)));
  const bar = (from, took, kind) => html`<svg viewBox="0 0 1000 10" preserveAspectRatio="none" aria-hidden="true">
    <rect class=${kind} x=${(1000 * Math.max(0, from)) / end} width=${Math.max(3, (1000 * took) / end)} height="10" /><path d=${`M${(1000 * of.took) / end} 0v10`} /></svg>`;
  return html`
    <h2><${Name} of=${of} /> <span class="quiet">took ${exact(of.took)}${most && `, longest stage: ${kinds[most[1]]?.most ?? most[1]}`}</span></h2>
    <ol class="waterfall">
      <li class="whole"><b>${of.node}</b><span>request <i>until the response</i></span>${bar(0, of.took, "whole")}<span class="number">${exact(of.took)}</span></li>
      ${nodes.map((node) => of.parts.filter(([name]) => name === node).map(([, kind, from, took], i) => html`
        <li key=${`${node} ${kind}`} class=${i === 0 ? "first" : ""}><b>${i === 0 && html`${node} ${node === of.leader && html`<small>leader</small>`}`}</b><span>${kind} <i>${kinds[kind]?.text}</i></span>${bar(from, took, kind)}<span class="number">${exact(took)}</span></li>`))}
    </ol>
    <${Facts} of=${{
      Status: visible(of.status ?? ""), Client: visible(of.client ?? ""), User: visible(of.user ?? ""),
      Time: clock(of.at, true), "Trace ID": html`<code>${of.trace}</code>${of.isCalled && " (started by the client)"}`,
    }} />`;
}
