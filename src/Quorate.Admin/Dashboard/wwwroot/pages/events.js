// The recent log events of all members, the newest first.
import { html, still, useRef } from "../view.js";
import { narrow } from "../route.js";
import { visible } from "../parts/bytes.js";
import { clock, count } from "../parts/format.js";
import { Choice, MemberChoice, Search } from "../parts/narrow.js";
import { Table, useFirst } from "../parts/table.js";
import { Level, toneOf } from "../parts/tags.js";

// The names of events are those of the log. These ones need an explanation.
const meanings = {
  campaigns: "Started an election",
  "became-leader": "Became the leader",
  "follows-leader": "Follows a new leader",
  "lost-leader": "Has no leader",
  "cluster-records": "Moving the cluster metadata to its own shard",
  "leader-moves": "Transferring a leadership to spread the work",
  "copy-moves": "Changing the placement of a replica",
  "automatic-split": "Began to split a large or busy shard",
  "replica-left": "No longer holds a replica",
  "replica-set-aside": "Discarded a damaged replica",
  "replica-healed": "Repaired its replica",
  "scrub-found": "A background check found corrupt data",
  "chunks-missing": "Found that chunk files are missing",
  "chunks-corrupt": "Found corrupt chunk files",
  "chunks-repaired": "Restored chunks from other members",
  "chunks-adopted": "Recorded chunks again after a recovery",
  "chunks-lost": "Found chunks that no member can restore",
};

export function Events({ state, route }) {
  const { find = "", level = "", node = "", still: isStill } = route.query;
  const held = useRef(null); // What is shown while updates are paused.
  const now = state.events ?? {};
  if (!isStill) held.current = null;
  else held.current ??= now;
  const shown = held.current ?? now;
  const waiting = isStill ? Object.keys(now).filter((number) => !(number in shown)).length : 0;
  const levels = { "": "All levels", warning: "Warnings and errors", error: "Errors" };
  return html`
    <div class="head"><h1>Events</h1>
      <${Choice} name="level" value=${level} label="Level" options=${levels} />
      <${MemberChoice} value=${node} state=${state} />
      <${Search} value=${find} />
      <label><input type="checkbox" checked=${!isStill}
        onChange=${(event) => narrow({ still: event.target.checked ? "" : "1" })} /> Auto-refresh</label>
      ${waiting > 0 && html`<span class="quiet">${count(waiting)} new</span>`}</div>
    <section class="card"><${List} events=${shown} find=${find} level=${level} node=${node} /></section>`;
}

const detailsOf = ({ name, text }) => (Object.hasOwn(meanings, name) ? `${meanings[name]} – ${text}` : text);

const List = still(({ events, find, level, node }) => {
  const all = Object.entries(events).map(([number, event]) => ({ ...event, number, text: detailsOf(event) }))
    .reverse().sort((one, other) => other.at - one.at);
  const some = all.filter((event) => (!level || event.level === "error" || event.level === level)
    && (!node || event.node === node) && `${event.node} ${event.name} ${event.text}`.includes(find));
  const [rows, more] = useFirst(some);
  if (rows.length === 0) return html`<p class="quiet">${all.length ? "No event matches the filter." : "No events yet."}</p>`;
  const nameOf = (event) => html`
    <span class="name">${event.level !== "info" && html`<${Level} of=${event.level} /> `}${visible(event.name)}</span>`;
  return html`<${Table} label="Events" areLines rows=${rows} keyOf=${(event) => event.number}
    tone=${(event) => toneOf(event.level)} columns=${[
    { title: "Time", cell: (event) => clock(event.at, true) },
    { title: "Member", cell: (event) => event.node },
    { title: "Event", cell: nameOf },
    { title: "Details", cell: (event) => event.text && visible(event.text), isWide: true },
  ]} />${more}`;
});
