// Which members hold each shard: html`<${Shards} groups=${groupsOf(state)} state=${state} />`
import { html } from "../view.js";
import { link } from "../route.js";
import { count, size } from "./format.js";
import { Table } from "./table.js";

export function Shards({ groups, state, query }) {
  const member = (group, name) => {
    const behind = group.replicas.find((replica) => replica.name === name)?.behind;
    if (state.nodes?.[name]?.up === false) return html`<span class="bad">${name} (unreachable)</span>`;
    return behind > 0 ? html`<span>${name} <span class="quiet">(lag ${count(behind)})</span></span>` : name;
  };
  const members = (group, names = []) => {
    const others = names.filter((name) => name !== group.leader).sort();
    return others.length > 0 && html`<span>${others.map((name, i) => [i > 0 && ", ", member(group, name)])}</span>`;
  };
  const opener = (group) => html`<span><a href=${link("keyspaces", [group.number], query)}>${group.keyspace}</a>
    ${group.volume && html` <span class="quiet" title="Holds the chunks of large objects">volume</span>`}</span>`;
  return html`<${Table} label="Shards" rows=${groups} keyOf=${(group) => group.number} columns=${[
    { title: "Keyspace", cell: opener },
    { title: "Protocol", cell: (group) => group.kind },
    { title: "Shard", cell: (group) => String(group.number), help: "Its number in 'quorate shard list'" },
    { title: "Slots", cell: (group) => group.slots?.join("–"), help: "The hash slots of its keys" },
    { title: "Leader", cell: (group) => group.leader ?? html`<b class="bad">None</b>` },
    { title: "Followers", cell: (group) => members(group, group.members), help: "Lag is in log entries" },
    { title: "Learners", cell: (group) => members(group, group.learners), help: "Replicas without a vote" },
    { title: "Term", cell: (group) => count(group.term), isNumber: true, help: "Increases with each election" },
    { title: "Last index", cell: (group) => count(group.last), isNumber: true, help: "Of the leader's Raft log" },
    { title: "Size", cell: (group) => size(group.bytes), isNumber: true, help: "Of one replica, on disk" },
  ]} />`;
}
