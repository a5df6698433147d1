// Each node and what it does; how long messages take between them. One that is opened tells all that is known of it.
import { html } from "../view.js";
import { link } from "../route.js";
import { clock, count, shift, size, span } from "../parts/format.js";
import { groupsOf, leadsOf, nodesOf } from "../parts/scene.js";
import { Facts, Table, useFirst } from "../parts/table.js";
import { Role } from "../parts/tags.js";

export function Nodes({ state, route }) {
  const nodes = nodesOf(state);
  const groups = groupsOf(state);
  const leads = leadsOf(groups);
  const chosen = route.rest[0];
  const sum = (counts) => counts && Object.values(counts).reduce((one, other) => one + other, 0);
  return html`
    <h1>Members</h1>
    <section class="card"><${Table} label="Members" rows=${nodes} keyOf=${(node) => node.name} tone=${(node) => (node.up ? "" : "down")} columns=${[
      { title: "Member", cell: (node) => html`<a href=${link("nodes", node.name === chosen ? [] : [node.name])} aria-expanded=${String(node.name === chosen)}>${node.name}</a>` },
      { title: "Status", cell: (node) => (node.up ? "Up" : html`<b class="bad">Unreachable since ${clock(node.since)}</b>`) },
      ...(nodes.some((node) => node.labels)
        ? [{ title: "Labels", cell: (node) => node.labels?.join(", ") ?? "–" }]
        : []),
      { title: "Leader of", cell: (node) => (node.up && leads[node.name] ? `${leads[node.name]} of ${groups.length} shards` : "–") },
      { title: "fsync p99", cell: (node) => node.up && span(node.sync?.p99), isNumber: true, help: "Over the last 10 seconds" },
      { title: "Free disk", cell: (node) => node.disk && html`<span class=${node.disk.nearlyFull ? "bad" : ""}>${size(node.disk.free)}${node.disk.nearlyFull && ", nearly full"}</span>`, isNumber: true },
      { title: "Clock offset", cell: (node) => shift(node.clock), isNumber: true, help: "Relative to the member that serves this page" },
      { title: "Memory", cell: (node) => size(node.memory), isNumber: true },
      { title: "Connections", cell: (node) => count(sum(node.connections)), isNumber: true },
    ]} opened=${(node) => node.name === chosen && html`<${Node} node=${node} groups=${groups} />`} /></section>
    ${state.links && nodes.length > 1 && html`<section class="card"><h2>Round-trip times</h2><${Matrix} nodes=${nodes} links=${state.links} /></section>`}`;
}

const urls = (list) => list?.length > 0 && html`<code>${list.join(" ")}</code>`;

function Node({ node, groups }) {
  const own = groups.map((group) => ({ group, replica: group.replicas.find((replica) => replica.name === node.name) })).filter(({ replica }) => replica);
  const calls = Object.entries(node.calls ?? {}).map(([name, call]) => ({ name, ...call })).sort((one, other) => other.rate - one.rate);
  const [firstCalls, moreCalls] = useFirst(calls, 12);
  const [firstOwn, moreOwn] = useFirst(own, 50);
  return html`
    <${Facts} of=${{
      Version: node.version, Started: clock(node.started), "Member ID": node.id,
      "Client URLs": urls(node.clientUrls), "Peer URLs": urls(node.peerUrls),
      "fsyncs in 10 s": count(node.sync?.count), "fsync p50": span(node.sync?.p50),
      "Queued requests": count(node.queues?.requests), "Queued fsyncs": count(node.queues?.syncs),
      "Storage jobs": count(node.queues?.jobs),
      "Write pressure": node.queues?.pressure !== undefined && `${count(node.queues.pressure / 10)} %`,
      ...Object.fromEntries(Object.entries(node.connections ?? {}).map(([door, number]) => [`${door} connections`, count(number)])),
    }} />
    ${calls.length > 0 && html`<h3>Requests in the last 10 seconds</h3><${Table} label=${`Requests of ${node.name}`}
      rows=${firstCalls} keyOf=${(call) => call.name} columns=${[
      { title: "Request", cell: (call) => call.name.split(" ").slice(2).join(" ") },
      { title: "Protocol", cell: (call) => call.name.split(" ")[0] },
      { title: "Keyspace", cell: (call) => call.name.split(" ")[1] },
      { title: "Per second", cell: (call) => count(call.rate), isNumber: true },
      { title: "Errors per second", cell: (call) => call.failed > 0 && html`<span class="bad">${count(call.failed)}</span>`, isNumber: true },
      { title: "p50", cell: (call) => span(call.p50), isNumber: true },
      { title: "p99", cell: (call) => span(call.p99), isNumber: true },
    ]} />${moreCalls}`}
    ${own.length > 0 && html`<h3>Replicas</h3><${Table} label=${`Replicas of ${node.name}`}
      rows=${firstOwn} keyOf=${({ group }) => group.number} columns=${[
      { title: "Shard", cell: ({ group }) => html`<a href=${link("keyspaces", [group.number])}>${group.title}</a>` },
      { title: "Role", cell: ({ replica }) => html`<${Role} of=${replica.role} isOld=${replica.isOld} />` },
      { title: "Term", cell: ({ replica }) => count(replica.term), isNumber: true },
      { title: "Last index", cell: ({ replica }) => count(replica.last), isNumber: true },
      { title: "Commit index", cell: ({ replica }) => count(replica.commit), isNumber: true },
      { title: "Applied index", cell: ({ replica }) => count(replica.applied), isNumber: true },
    ]} />${moreOwn}`}`;
}

const Matrix = ({ nodes, links }) => html`<table class="matrix" tabindex="0">
  <thead><tr><td>From ↓ to →</td>${nodes.map((node) => html`<th scope="col" key=${node.name}>${node.name}</th>`)}</tr></thead>
  <tbody>${nodes.map((from) => html`<tr key=${from.name}><th scope="row">${from.name}</th>${nodes.map((to) => html`
    <td key=${to.name}>${from === to ? html`<span class="quiet">–</span>` : html`<${Link} of=${links[`${from.name}>${to.name}`]} />`}</td>`)}</tr>`)}</tbody>
</table>`;

function Link({ of }) {
  if (!of) return null;
  if (of.state === "cut" || of.state === "down") return html`<b class="bad">✗ ${of.state}</b>`;
  return html`${span(of.roundTrip) || of.state}${of.state !== "up" && html` <span class="warn">${of.state}</span>`}`;
}
