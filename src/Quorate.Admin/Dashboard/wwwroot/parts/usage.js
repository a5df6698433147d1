// What the clients of each keyspace use on all members, which keyspaces are being throttled, and a form for the limits.
//   html`<${Usage} state=${state} find=${find} />`
import { html, useState } from "../view.js";
import { visible } from "./bytes.js";
import { count, size } from "./format.js";
import { askAs } from "./keys/ask.js";
import { Form, TextField } from "./keys/editor.js";
import { Login } from "./keys/login.js";
import { nodesOf } from "./scene.js";
import { Table, useFirst } from "./table.js";

const MaxReported = 100; // By one member; see KeyspaceReport.

// `unit` is the value of 1 in the form.
const fields = [
  { key: "connections", label: "Connections", unit: 1, min: 0, max: 2147483647 },
  { key: "requestsPerSecond", label: "Requests per second", unit: 1, min: 0, max: 2147483647 },
  { key: "bytesPerSecond", label: "MB per second", unit: 1e6, min: 0, max: 2 ** 40 / 1e6, step: "any" },
  { key: "weight", label: "Weight", unit: 1, min: 1, max: 100, required: true },
];

// The member that serves the page learns of a change first, so its limits are the ones to show.
function usageOf(state) {
  const rows = new Map();
  for (const node of nodesOf(state).filter((one) => one.up)) {
    for (const [name, used] of Object.entries(node.keyspaces ?? {})) {
      const row = rows.get(name) ?? { name, connections: 0, requests: 0, received: 0, sent: 0, throttled: [] };
      for (const key of ["connections", "requests", "received", "sent"]) row[key] += used[key] ?? 0;
      if (used.throttled) row.throttled.push(`${used.throttled.join(" and ")} on ${node.name}`);
      if (!row.limits || node.name === state.from) {
        row.limits = used.limits ?? {};
        row.autoSplit = used.autoSplit;
      }
      rows.set(name, row);
    }
  }
  const isThrottled = (row) => Number(row.throttled.length > 0);
  return [...rows.values()].sort((a, b) => isThrottled(b) - isThrottled(a) || a.name.localeCompare(b.name));
}

const limitsText = ({ connections, requestsPerSecond, bytesPerSecond }) => [
  connections && `${count(connections)} ${connections === 1 ? "connection" : "connections"}`,
  requestsPerSecond && `${count(requestsPerSecond)} ${requestsPerSecond === 1 ? "request" : "requests"}/s`,
  bytesPerSecond && `${size(bytesPerSecond)}/s`,
].filter(Boolean).join(", ") || html`<span class="quiet">None</span>`;

const splitText = ({ bytes, bytesPerSecond }) =>
  [bytes && size(bytes), bytesPerSecond && `${size(bytesPerSecond)}/s`].filter(Boolean).join(" or ");

export function Usage({ state, find }) {
  const [open, setOpen] = useState(null);
  const [notice, setNotice] = useState("");
  const all = usageOf(state);
  const [rows, more] = useFirst(all.filter((row) => row.name.includes(find)), 20);
  if (rows.length === 0) return null;
  const done = (answer) => {
    setOpen(null);
    setNotice(answer.done);
  };
  const button = ({ name }) => state.can?.actions && html`<span class="actions">
    <button aria-label=${`Change limits: ${name}`} onClick=${() => setOpen(name)}>Change limits</button></span>`;
  const number = (title, cell, help) => ({ title, cell, help, isNumber: true });
  return html`<section class="card"><h2>Usage and limits</h2>
    <${Table} label="Usage and limits" rows=${rows} keyOf=${(row) => row.name} columns=${[
      { title: "Keyspace", cell: (row) => row.name },
      number("Connections", (row) => count(row.connections), "Open on all members"),
      number("Requests/s", (row) => count(row.requests), "On all members, over the last ten seconds"),
      number("Received", (row) => `${size(row.received)}/s`, "From clients"),
      number("Sent", (row) => `${size(row.sent)}/s`, "To clients"),
      { title: "Limits per member", cell: (row) => limitsText(row.limits) },
      number("Weight", (row) => row.limits.weight, "Its share of a busy member"),
      ...all.some((row) => row.autoSplit) ? [{
        title: "Splits at", help: "The size or the rate of writes at which the keyspace splits a shard by itself",
        cell: (row) => row.autoSplit && splitText(row.autoSplit),
      }] : [],
      {
        title: "Throttled", help: "The limits that slowed or refused clients in the last ten seconds",
        cell: (row) => row.throttled.length > 0 && html`<b class="warn">${row.throttled.join("; ")}</b>`,
      },
      number("Change", button),
    ]} opened=${(row) => open === row.name && html`
      <${LimitsForm} row=${row} done=${done} cancel=${() => setOpen(null)} />`} />
    ${more}
    ${notice && html`<p class="good" role="status">${visible(notice)}</p>`}
    ${all.length >= MaxReported && html`<p class="quiet">Each member reports its ${MaxReported} busiest keyspaces here.
      To see all limits, run <code>quorate keyspace list</code>.</p>`}
  </section>`;
}

// Sends only the fields that were edited, so that it undoes no other change.
function LimitsForm({ row, done, cancel }) {
  const [edited, setEdited] = useState({});
  const [needsLogin, setNeedsLogin] = useState(false);
  const valueOf = ({ key, unit }) => {
    const value = Number(edited[key]) * unit;
    return value > 0 ? Math.max(1, Math.round(value)) : 0;
  };
  const send = () => askAs("keyspaces/limits", {
    keyspace: "default", name: row.name,
    ...Object.fromEntries(fields.filter(({ key }) => key in edited).map((field) => [field.key, valueOf(field)])),
  }).catch((error) => {
    setNeedsLogin(error.login);
    throw error;
  });
  return html`<${Form} label=${`Limits of ${row.name}`} send=${send} done=${done} cancel=${cancel}>
    <div class="pair">${fields.map(({ key, unit, ...rest }) => html`
      <${TextField} key=${key} type="number" placeholder=${rest.required ? "" : "No limit"} ...${rest}
        value=${edited[key] ?? (row.limits[key] ? row.limits[key] / unit : "")}
        set=${(text) => setEdited((before) => ({ ...before, [key]: text }))} />`)}</div>
    <p class="quiet">Each member applies these limits to its own clients.</p><//>
    ${needsLogin && html`<${Login} keyspace="default" done=${() => setNeedsLogin(false)} />`}`;
}
