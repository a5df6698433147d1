// The shards of all keyspaces and the members that hold them; for a chosen shard, the Raft state of each replica.
import { html } from "../view.js";
import { link } from "../route.js";
import { count, size, span } from "../parts/format.js";
import { Logs } from "../parts/lab/logs.js";
import { Maintenance } from "../parts/maintenance.js";
import { Search } from "../parts/narrow.js";
import { groupsOf, nodesOf } from "../parts/scene.js";
import { Shards } from "../parts/shards.js";
import { Table, useFirst } from "../parts/table.js";
import { Role } from "../parts/tags.js";
import { Usage } from "../parts/usage.js";

const FewGroups = 8; // So many are all shown in detail: the keyspaces of "quorate dev" and their first volumes.
const MaxReported = 100; // By one member; see NodeReport.

const modes = { probe: "Probing", replicate: "Streaming entries", snapshot: "Sending a snapshot" };

export function Keyspaces({ state, route }) {
  const groups = groupsOf(state);
  const find = route.query.find ?? "";
  const matches = (group) => group.keyspace.includes(find) || [group.members, group.learners].flat().includes(find);
  const [found, more] = useFirst(groups.filter(matches), 50);
  const isFew = groups.length <= FewGroups && route.rest.length === 0;
  const details = groups.filter((group) => isFew || String(group.number) === route.rest[0])
    .map((group) => html`<${Group} key=${group.number} group=${group} state=${state} />`);
  return html`
    <div class="head"><h1>Keyspaces</h1>
      ${groups.length > FewGroups && html`<${Search} value=${find} />`}</div>
    ${!isFew && details}
    <section class="card"><h2>Shards</h2>
      ${found.length > 0 ? html`<${Shards} groups=${found} state=${state} query=${{ find }} />${more}`
        : html`<p class="quiet">No shard matches the filter.</p>`}
      ${nodesOf(state).some((node) => Object.keys(node.groups ?? {}).length >= MaxReported) && html`<p class="quiet">
        Each member reports at most ${MaxReported} shards here. To see all, run <code>quorate shard list</code>.</p>`}
    </section>
    <${Usage} state=${state} find=${find} />
    ${isFew && details}`;
}

function Group({ group, state }) {
  const hasLane = (one) => one.tail?.length > 0; // A member reports the last entries of its first shards only.
  const lanes = group.replicas.filter(hasLane).map((one) => ({ ...one, condition: one.up ? "" : "dead" }));
  const all = group.replicas.find((one) => one.name === group.leader)?.progress ?? {};
  const rows = group.replicas.map((one) => ({ ...one, ...all[one.name] }));
  const role = (one) => (
    one.up ? html`<${Role} of=${one.role} isOld=${one.isOld} />` : html`<b class="bad">Unreachable</b>`);
  const number = (title, cell, help) => ({ title, cell, help, isNumber: true });
  return html`<section class="card">
    <h2>${group.title} <span class="quiet">${group.leader
      ? `leader ${group.leader}, term ${count(group.term)}` : html`<b class="bad">has no leader</b>`}</span></h2>
    ${lanes.length > 0 && html`<${Logs} nodes=${lanes} />`}
    <${Table} label=${`Replicas of ${group.title}`} rows=${rows} keyOf=${(one) => one.name}
      tone=${(one) => (one.up ? "" : "down")} columns=${[
      { title: "Member", cell: (one) => html`<a href=${link("nodes", [one.name])}>${one.name}</a>` },
      { title: "Role", cell: role },
      number("Last index", (one) => !hasLane(one) && count(one.last), "The last entry in its log"),
      number("Commit index", (one) => !hasLane(one) && count(one.commit), "A quorum has all entries up to this one"),
      number("Applied index", (one) => count(one.applied), "Local reads see the entries up to this one"),
      number("Lag", (one) => count(one.behind), "Entries that the leader has and this replica lacks"),
      { title: "Replication", cell: (one) => modes[one.state] },
      number("In flight", (one) => one.inFlight > 0 && size(one.inFlight), "Sent and not yet acknowledged"),
      number("Last contact", (one) => (one.heard === false ? "Never" : one.heard && `${span(one.heard)} ago`)),
    ]} />
    ${!(group.slots?.[0] > 0 || group.writeSites) && html`<${Maintenance} state=${state} group=${group} />`}
  </section>`;
}
