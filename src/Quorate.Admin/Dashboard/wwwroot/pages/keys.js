// The keys of a keyspace that have a prefix, now or at a revision. The address holds the selection:
// #/keys/default?prefix=/app/&revision=1190&key=L2FwcC9h, or for a tree of Redis keys #/keys/redis?view=tree
import { html, useEffect, useRef, useState } from "../view.js";
import { ask as get } from "../live.js";
import { link, narrow } from "../route.js";
import { Bytes, visible } from "../parts/bytes.js";
import { count, size, span } from "../parts/format.js";
import { ask } from "../parts/keys/ask.js";
import { base64Of, bytesFrom } from "../parts/keys/base64.js";
import { NewKey, shownTypes } from "../parts/keys/editor.js";
import { Login } from "../parts/keys/login.js";
import { Runs } from "../parts/keys/runs.js";
import { Tree } from "../parts/keys/tree.js";
import { Key } from "../parts/keys/value.js";
import { Table } from "../parts/table.js";

const Pause = 250; // ms, while the user types
const NeedsHex = "A prefix or a delimiter that starts with 0x needs two hex digits for each byte.";
const PageRows = 100;
const MaxRequests = 16; // For one page. A response can be short: it ends with its shard.
const EmptyKey = "-"; // In the address, where an empty value means that no key is open. It is not valid base64.
const Base64 = /^(?:[a-z\d+/]{4})*[a-z\d+/]{2}(?:[a-z\d+/]{2}|[a-z\d+/]=|==)$/i;

const idOf = (row) => row.key64 || EmptyKey;
const openedOf = (id) => (id === EmptyKey ? "" : Base64.test(id) ? id : undefined);

export const Keys = ({ state, route }) => (route.rest[1] === "runs"
  ? html`<${Runs} keyspace=${route.rest[0]} query=${route.query} />`
  : html`<${List} key=${`${route.rest[0]} ${route.query.database}`} state=${state} route=${route} />`);

function List({ state, route }) {
  const [keyspaces, setKeyspaces] = useState(null);
  const [page, setPage] = useState(null); // { rows, next, revision }, or { problem, login }
  const [isNew, setNew] = useState(false);
  const { prefix = "", revision = "", database = "", key = "", view, delimiter = "" } = route.query;
  const keyspace = route.rest[0] ?? "default";
  const kind = keyspaces?.find((one) => one.name === keyspace)?.kind; // A keyspace without a grant is not listed.
  const isEtcd = kind ? kind === "etcd" : !database;
  const place = { keyspace, ...(isEtcd ? revision && { revision: Number(revision) } : { database: Number(database) }) };
  const asked = useRef(0);
  const isTree = !isEtcd && view === "tree";
  const bytes = bytesFrom(isEtcd ? prefix : prefix.replace(/\*$/, "")); // Redis users type cart:*.

  const fetchPage = async (before, key64) => {
    let last = before;
    const rows = [];
    for (let i = 0; i === 0 || (!isEtcd && last.next && rows.length < PageRows && i < MaxRequests); i++) {
      last = await ask("list", { ...place, key64, ...(last && { after: last.next, revision: last.revision }) });
      rows.push(...last.rows);
    }
    rows.sort((one, other) => (atob(one.key64) < atob(other.key64) ? -1 : 1)); // A scan returns keys in hash order.
    return { ...last, rows: [...new Map([...(before?.rows ?? []), ...rows].map((row) => [row.key64, row])).values()] };
  };
  // The opened key may be outside the page, if it was just created or its address was shared.
  const withOpened = async (next, id) => {
    if (!id || next.rows.some((row) => idOf(row) === id)) return next;
    const row = await ask("show", { ...place, key64: id === EmptyKey ? "" : id, most: 1 }).catch(() => null);
    return row ? { ...next, rows: [row, ...next.rows] } : next;
  };
  const load = async (before, opened = key) => {
    const number = ++asked.current;
    const parts = { prefix: bytes, delimiter: bytesFrom(delimiter || ":") };
    const next = bytes === null || (isTree && !parts.delimiter?.length) ? { problem: NeedsHex }
      : isTree ? { tree: parts, reloads: number }
      : await fetchPage(before, base64Of(bytes)).then((found) => withOpened(found, opened))
        .catch((error) => ({ problem: error.message, login: error.login }));
    if (number === asked.current) setPage(next);
  };
  useEffect(() => {
    get("keys/keyspaces").then((all) => setKeyspaces(all.filter((one) => one.hasKeys)), () => setKeyspaces([]));
  }, []);
  useEffect(() => {
    if (!keyspaces) return;
    const timer = setTimeout(() => load(), page ? Pause : 0);
    return () => clearTimeout(timer);
  }, [keyspaces, prefix, revision, isTree, delimiter]);

  const show = (key64) => {
    setNew(false);
    narrow({ key: key64 });
    load(undefined, key64);
  };
  const seen = (one) => setPage((old) => ({
    ...old, rows: old.rows?.map((row) => (row.key64 === one.key64 ? one : row)),
  }));
  const linkOf = (row) => link("keys", [keyspace], { ...route.query, key: idOf(row) === key ? "" : idOf(row) });
  const details = (row, onSeen) => html`
    <${Key} place=${place} row=${row} mayChange=${mayChange} seen=${onSeen} deleted=${() => show("")} />`;
  const opener = (row) => html`<a href=${linkOf(row)}
    aria-expanded=${String(idOf(row) === key)}><${Bytes} of=${row.key64} most=${256} /></a>`;
  const mayChange = state.can?.actions;
  const nothing = page?.next ? "No match so far. Load more to continue the scan."
    : prefix.slice(0, isEtcd ? undefined : -1).includes("*")
      ? "No key has this prefix. The field takes no pattern, so leave out the *."
    : prefix ? "No key has this prefix." : "This keyspace has no keys.";
  return html`
    <div class="head"><h1>Keys</h1>
      ${isEtcd && html`<a href=${link("keys", [keyspace, "runs"])} title="Runs of Quorate.Workflows">Workflows</a>`}
      <select aria-label="Keyspace" value=${keyspace}
        onChange=${(event) => (location.hash = link("keys", [event.target.value]))}>
        ${keyspaces?.map((one) => html`<option key=${one.name} value=${one.name}>${one.name} (${one.kind})</option>`)}
      </select>
      ${!isEtcd && html`<select aria-label="Database" value=${database || "0"}
        onChange=${(event) => narrow({ database: event.target.value, key: "" })}>
        ${Array.from({ length: 16 }, (_, i) => html`<option key=${i} value=${String(i)}>Database ${i}</option>`)}
      </select>`}
      <input type="search" aria-label="Key prefix" placeholder="Key prefix" title="Text, or 0x and hex digits"
        value=${prefix} onInput=${(event) => narrow({ prefix: event.target.value, key: "" })} />
      ${isEtcd && html`<input type="number" min="1" aria-label="Revision" placeholder="Revision: latest"
        value=${revision} onInput=${(event) => narrow({ revision: event.target.value })} />`}
      ${isTree && html`<input type="text" class="delimiter" aria-label="Delimiter" placeholder="Delimiter :"
        title="Text, or 0x and hex digits" value=${delimiter}
        onInput=${(event) => narrow({ delimiter: event.target.value })} />`}
      ${!isEtcd && html`<button onClick=${() => narrow({ view: isTree ? "" : "tree" })}>
        ${isTree ? "Show as list" : "Show as tree"}</button>`}
      <button onClick=${() => load()}>Refresh</button>
      ${mayChange && !revision && html`<button onClick=${() => setNew(!isNew)}>New key</button>`}</div>
    ${isNew && html`<section class="card">
      <${NewKey} place=${place} isEtcd=${isEtcd} done=${show} cancel=${() => setNew(false)} /></section>`}
    <section class="card">
      ${!page && html`<p class="quiet">Loading…</p>`}
      ${page?.problem && html`<p class="bad" role="alert">${visible(page.problem)}</p>`}
      ${page?.login && html`<${Login} keyspace=${keyspace} done=${() => load()} />`}
      ${page?.tree && html`<${Tree} key=${Object.values(page.tree).map(base64Of).join()} ...${page.tree} place=${place}
        opened=${openedOf(key)} linkOf=${linkOf} details=${details} reloads=${page.reloads}
        login=${html`<${Login} keyspace=${keyspace} done=${() => load()} />`} />`}
      ${page?.rows?.length === 0 && html`<p class="quiet">${nothing}</p>`}
      ${page?.rows?.length > 0 && html`<${Table} label="Keys" rows=${page.rows} keyOf=${idOf} columns=${[
        { title: "Key", cell: opener, isWide: true },
        { title: "Type", cell: (row) => shownTypes[row.type] },
        { title: "Elements", cell: (row) => count(row.count), isNumber: true },
        { title: "Size", cell: (row) => size(row.bytes), isNumber: true },
        { title: "Revision", cell: (row) => count(row.revision), isNumber: true, help: "Revision of the last change" },
        { title: "TTL", cell: (row) => span(row.ttl) || (row.lease && "Leased"), isNumber: true, help: "Time to live" },
      ]} opened=${(row) => idOf(row) === key && details(row, seen)} />`}
      ${page?.next && !isEtcd && page.rows.length > 0 && html`<p class="quiet">This is a sample, because a scan returns
        keys in hash order. To find a key that is missing here, type its prefix or load more.</p>`}
      ${page?.next && html`<p><button onClick=${() => load(page)}>Load more</button></p>`}
    </section>
    ${state.can?.why && html`<p class="quiet">${state.can.why}</p>`}`;
}
