// Requests that took long or were refused, and where their time went.
import { html, still } from "../view.js";
import { link } from "../route.js";
import { Bytes, bytesOf, textOf, visible } from "../parts/bytes.js";
import { causeOf } from "../parts/cause.js";
import { clock, span } from "../parts/format.js";
import { Choice, MemberChoice, Search } from "../parts/narrow.js";
import { Facts, Table, useFirst } from "../parts/table.js";

const MostKeyBytes = 64; // The server cuts longer ones.

const stages = [
  { name: "receive", text: "Receiving the body", help: "waiting for the client to send the request" },
  { name: "chunks", text: "Chunk storage", help: "writing or reading the object's chunks, with their checksums" },
  { name: "queue", text: "Queueing", help: "waiting in the member's request queue" },
  { name: "log", text: "Reaching the leader", help: "forwarding to the leader, or waiting for an election" },
  { name: "sync", text: "Disk (fsync)", help: "flushing the log to this member's disk" },
  { name: "majority", text: "Replication", help: "waiting for a quorum to acknowledge" },
  { name: "apply", text: "Apply", help: "applying the command and building the response" },
  { name: "send", text: "Sending the response", help: "waiting for the client to read the response" },
];

const causes = { several: "Several stages", unknown: "Unknown" };
const stagesOf = (request) => stages.filter(({ name }) => request[name] > 0);
const restOf = (request) => stagesOf(request).reduce((rest, { name }) => rest - request[name], request.took);

// An error can have several lines.
const statusOf = (request) => visible((request.status ?? "").replace(/\s*\n\s*/g, " ").trim());

const isFailed = (request) => request.status && request.status.toLowerCase() !== "ok";

export function Slow({ state, route }) {
  const { find = "", only = "", node = "" } = route.query;
  return html`
    <div class="head"><h1>Slow and failed requests</h1>
      <${Choice} name="only" value=${only} label="Outcome" options=${{ "": "All", slow: "Slow", failed: "Failed" }} />
      <${MemberChoice} value=${node} state=${state} />
      <${Search} value=${find} /></div>
    <section class="card"><${List} requests=${state.slow} find=${find} only=${only} node=${node} chosen=${route.rest[0]} /></section>`;
}

const List = still(({ requests = {}, find, only, node, chosen }) => {
  const all = Object.entries(requests).map(([number, request]) => ({ ...request, number })).sort((one, other) => other.at - one.at);
  const some = all.filter((request) => (!only || isFailed(request) === (only === "failed")) && (!node || request.node === node) && textOfAll(request).includes(find));
  const [rows, more] = useFirst(some);
  const nothing = all.length > 0 ? "No request matches the filter." : "No request has failed or taken over 100 ms.";
  if (rows.length === 0) return html`<p class="quiet">${nothing}</p>`;
  return html`<${Table} label="Slow and failed requests" areLines rows=${rows} keyOf=${(request) => request.number} columns=${[
    { title: "Time", cell: (request) => html`<a href=${link("slow", request.number === chosen ? [] : [request.number], { find, only, node })} aria-expanded=${String(request.number === chosen)}>${clock(request.at)}</a>` },
    { title: "Member", cell: (request) => request.node },
    { title: "Duration", cell: (request) => span(request.took), isNumber: true },
    { title: "Request", cell: (request) => html`<${Call} of=${request} />`, isWide: true },
    { title: "Main cause", cell: (request) => html`<${Reason} of=${request} />`, isWide: true },
  ]} opened=${(request) => request.number === chosen && html`<${Request} of=${request} />`} />${more}`;
});

const Call = ({ of }) => html`<span class="name">${of.call}</span> <${Key} of=${of} />`;

const Key = ({ of }) => of.key64 !== undefined && html`<${Bytes} of=${of.key64} isCut=${bytesOf(of.key64).length >= MostKeyBytes} />`;

const textOfAll = (request) => [request.call, request.status, request.client, request.user, request.key64 && textOf(bytesOf(request.key64), true)].join(" ");

export function Reason({ of }) {
  const cause = causeOf(stagesOf(of).map(({ name }) => [name, of[name]]), of.took);
  const stage = stages.find(({ name }) => name === cause);
  return html`<span class="reason">
    ${isFailed(of) ? html`<b class="bad">${statusOf(of)}</b>`
      : stage ? html`<b>${stage.text}</b>` : html`<span class="quiet">${causes[cause]}</span>`}
    <svg viewBox="0 0 100 8" preserveAspectRatio="none" aria-hidden="true">${partsOf(of).map(({ name, from, width }) => html`<rect key=${name} class=${name} x=${from} width=${width} height="8" />`)}</svg>
  </span>`;
}

function partsOf(request) {
  let from = 0;
  return stagesOf(request).map(({ name }) => {
    const width = (100 * request[name]) / request.took;
    from += width;
    return { name, from: from - width, width };
  });
}

const Request = ({ of }) => html`
  <ul class="stages">${stages.filter(({ name }) => of[name] !== undefined).map(({ name, help }) => html`
    <li key=${name}><i class=${name}></i><b>${span(of[name])}</b> ${help}</li>`)}
    ${restOf(of) >= Math.max(1, of.took / 20) && html`<li><i class="rest"></i><b>${span(restOf(of))}</b>
      ${" "}outside the measured stages, for example waiting for a lock, memory or a CPU</li>`}</ul>
  <${Facts} of=${{
    Key: of.key64 && html`<${Key} of=${of} />`, Status: statusOf(of), Client: visible(of.client ?? ""),
    User: visible(of.user ?? ""), Protocol: of.door, Time: clock(of.at, true),
  }} />`;
