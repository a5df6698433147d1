// How the cluster is: who leads, how much is asked of it, and what somebody should look at.
import { html, useState } from "../view.js";
import { act } from "../live.js";
import { link } from "../route.js";
import { Chart } from "../parts/chart.js";
import { clock, count, span } from "../parts/format.js";
import { remember } from "../parts/history.js";
import { Icon } from "../parts/icons.js";
import { groupsOf, nodesOf } from "../parts/scene.js";
import { Shards } from "../parts/shards.js";
import { Level, Role } from "../parts/tags.js";

const requests = remember("requests", (state) => state.rates?.requests);
const slowest = remember("p99", (state) => state.rates?.p99);
const failed = remember("failed", (state) => state.rates?.failed);

const MostGroups = 10;

export function Overview({ state }) {
  const groups = groupsOf(state);
  const attention = Object.entries(state.attention ?? {});
  return html`
    <h1 class="unseen">Overview</h1>
    <div class="tiles">${nodesOf(state).map((node) => html`<${Node} key=${node.name} node=${node} groups=${groups} hasLab=${state.lab} />`)}</div>
    <${Findings} title="Needs attention" items=${attention.filter(([, one]) => one.level !== "info")} />
    <${Findings} title="Notes" items=${attention.filter(([, one]) => one.level === "info")} />
    ${state.rates && html`<section class="card charts" aria-label="Recent requests">
      <${Chart} title="Requests per second" lines=${[{ of: requests, colour: "blue" }]} format=${count} />
      ${slowest.values.some((value) => value !== null) && html`<${Chart} title="Latency (p99)" lines=${[{ of: slowest, colour: "green" }]} format=${span} />`}
      <${Chart} title="Errors per second" lines=${[{ of: failed, colour: "red" }]} format=${count} />
    </section>`}
    <section class="card"><h2>Shards</h2>
      <${Shards} groups=${groups.slice(0, MostGroups)} state=${state} />
      ${groups.length > MostGroups && html`<p><a href=${link("keyspaces")}>Show all ${count(groups.length)} shards</a></p>`}
    </section>
    ${state.lab && html`<a class="invitation" href=${link("lab")}><${Icon} of="lab" /><span><b>Inject faults in the lab.</b>${" "}
      Kill, isolate, pause or slow down members, and check that clients still get correct results.</span></a>`}`;
}

function Findings({ title, items }) {
  if (items.length === 0) return null;
  return html`<section class="card"><h2>${title}</h2><ul class="attention">${items.map(([id, one]) => html`
    <li key=${id}>
      <${Level} of=${one.level} /> ${one.text}${one.page && html` <a href=${`#/${one.page}`}>Details</a>`}
    </li>`)}</ul></section>`;
}

// The first keyspace is the one that every cluster has: who leads it stands out.
function Node({ node, groups, hasLab }) {
  const led = groups.filter((group) => group.leader === node.name);
  const first = groups.flatMap((group) => group.replicas).find((replica) => replica.name === node.name) ?? {};
  return html`<article class=${`tile ${node.up && led[0] && led[0] === groups[0] ? "leads" : ""} ${node.up ? "" : "down"}`}>
    <h2><a href=${link("nodes", [node.name])}>${node.name}</a></h2>
    ${node.up
      ? html`<p><${Role} of=${led.length > 0 ? "leader" : first.role} isOld=${first.isOld} />
        <span class="quiet"> ${led.length > 0 && groups.length > 1 ? `of ${namesOf(led)}` : first.term && `term ${count(first.term)}`}</span></p>`
      : html`<p class="bad"><b>Unreachable</b>${node.since !== undefined && ` since ${clock(node.since)}`}</p>`}
    ${hasLab && html`<${KillButton} node=${node} />`}
  </article>`;
}

/** Names each keyspace once, and counts the volumes: "default, s3, 2 volumes". */
export function namesOf(shards) {
  const volumes = shards.filter((shard) => shard.volume).length;
  const names = [...Map.groupBy(shards.filter((shard) => !shard.volume), (shard) => shard.keyspace)]
    .map(([keyspace, own]) => (own.length > 1 ? `${keyspace} (${count(own.length)} shards)` : own[0].title));
  if (names.length > 3) return `${count(shards.length)} shards`;
  return [...names, ...(volumes > 0 ? [volumes === 1 ? "1 volume" : `${count(volumes)} volumes`] : [])].join(", ");
}

function KillButton({ node }) {
  const [refusal, setRefusal] = useState("");
  const step = node.up ? "kill" : "restart";
  const text = node.up ? "Kill" : "Restart";
  const press = () => act("lab/do", { do: step, node: node.name }).then(() => setRefusal(""), (error) => setRefusal(error.message));
  return html`<button class="quiet" onClick=${press} aria-label=${`${text} ${node.name}`}>${text}</button>
    ${refusal && html`<p class="bad" role="alert">${refusal}</p>`}`;
}
