// The keys of a Redis database as folders, split at a delimiter. Each open folder scans for its own prefix.
//   html`<${Tree} place=${place} prefix=${bytes} delimiter=${bytes} opened=${key64} linkOf=${(row) => address}
//     details=${(row) => html`...`} reloads=${n} login=${html`...`} />`
// Names are strings with one character for each byte, as atob returns them.
import { html, useEffect, useRef, useState } from "../../view.js";
import { Bytes, visible } from "../bytes.js";
import { count, size, span } from "../format.js";
import { useFirst } from "../table.js";
import { ask } from "./ask.js";
import { base64Of } from "./base64.js";
import { shownTypes } from "./editor.js";

// One round of a scan ends at the first of these limits. A request examines up to 100,000 keys of one shard.
const MaxRequests = 40;
const MaxNewKeys = 100;
const MaxNewFolders = 5000;
const MaxEntries = 50_000; // In one folder, over all rounds.

const nothing = { folders: new Map(), keys: new Map(), total: 0 };

const totalOf = (total, isComplete) => `${isComplete ? "" : "at least "}${count(total)} key${total === 1 ? "" : "s"}`;

export const Tree = ({ prefix, delimiter, ...tree }) => html`<${Level} isRoot prefix=${atob(base64Of(prefix))}
  tree=${{ ...tree, delimiter: atob(base64Of(delimiter)) }} />`;

function Level({ prefix, tree, isRoot, counted }) {
  const [scan, scanMore] = useScan(prefix, tree);
  const outside = useOpenedKey(prefix, tree, scan);
  const [names, moreFolders] = useFirst([...scan.folders.keys()].sort());
  const keys = new Map(outside ? [[atob(outside.key64), outside], ...scan.keys] : scan.keys);
  const skipped = isRoot ? 0 : prefix.length;
  useEffect(() => counted?.(scan.isComplete ? scan.total : undefined), [scan]);
  const isFull = scan.folders.size + scan.keys.size >= MaxEntries;
  return html`
    ${isRoot && !scan.error && html`<p role="status">${scan.isComplete || scan.total > 0
      ? `Found ${totalOf(scan.total, scan.isComplete)}.` : "No key has been found so far."}</p>`}
    <ul class="tree" aria-label=${isRoot ? "Key tree" : undefined}>
      ${names.map((name) => html`<${Folder} key=${name} name=${name} skipped=${skipped} tree=${tree}
        found=${scan.folders.get(name)} isComplete=${scan.isComplete} />`)}
      ${moreFolders && html`<li>${moreFolders}</li>`}
      ${[...keys.keys()].sort().map((name) => html`
        <${Leaf} key=${name} row=${keys.get(name)} name=${name.slice(skipped) || name} tree=${tree} />`)}
    </ul>
    ${scan.error && html`<p class="bad" role="alert">${visible(scan.error.message)}</p>`}
    ${scan.error?.login ? tree.login : !scan.isComplete && html`<p class="key-buttons">
      ${scan.isBusy ? html`<span class="quiet">Scanning…</span>` : html`
        ${!isFull && html`<button onClick=${scanMore}>Scan more</button>`}
        <span class="quiet">The scan is incomplete, so keys and folders may be missing.
          ${isFull && " This folder is too large to list. Type a longer prefix."}</span>`}</p>`}`;
}

function Folder({ name, skipped, found, isComplete, tree }) {
  const holdsOpened = tree.opened !== undefined && atob(tree.opened).startsWith(name);
  const [isOpen, setOpen] = useState(holdsOpened);
  const [own, setOwn] = useState(); // The total of the folder's own scan, once that is complete.
  useEffect(() => {
    if (holdsOpened) setOpen(true);
  }, [tree.opened]);
  return html`<li>
    <p class="entry"><button aria-expanded=${String(isOpen)} onClick=${() => setOpen(!isOpen)}>
      <${Bytes} of=${btoa(name.slice(skipped))} most=${256} /></button>
      <span class="quiet">${isOpen && own !== undefined ? totalOf(own, true) : totalOf(found, isComplete)}</span></p>
    ${isOpen && html`<${Level} prefix=${name} tree=${tree} counted=${setOwn} />`}</li>`;
}

function Leaf({ row: listed, name, tree }) {
  const [seen, setSeen] = useState(null);
  useEffect(() => setSeen(null), [listed]);
  const row = seen ?? listed;
  const isOpen = row.key64 === tree.opened;
  const facts = [
    shownTypes[row.type], row.count !== undefined && `${count(row.count)} element${row.count === 1 ? "" : "s"}`,
    size(row.bytes), row.ttl !== undefined && `TTL ${span(row.ttl)}`,
  ];
  return html`<li>
    <p class="entry"><a href=${tree.linkOf(row)} aria-expanded=${String(isOpen)}>
      <${Bytes} of=${btoa(name)} most=${256} /></a>
      <span class="quiet">${facts.filter(Boolean).join(", ")}</span></p>
    ${isOpen && html`<div class="details">${tree.details(row, setSeen)}</div>`}</li>`;
}

// Each page is added together with its cursor, so no key is counted twice. A reload keeps the old result on the screen
// until its round ends, so that open folders stay open.
function useScan(prefix, { place, delimiter, reloads }) {
  const [scan, setScan] = useState({ ...nothing, isBusy: true });
  const rounds = useRef(0);
  const run = async (start, isReload) => {
    const round = ++rounds.current;
    let now = { ...start, error: null, isBusy: true };
    setScan((old) => ({ ...old, error: null, isBusy: true, isComplete: false }));
    for (let requests = 1; now.isBusy; requests++) {
      const question = { ...place, key64: btoa(prefix), delimiter64: btoa(delimiter), after: now.next };
      now = await ask("list", question).then((page) => withPage(now, page), (error) => ({ ...now, error }));
      if (round !== rounds.current) return;
      now.isBusy = !now.isComplete && !now.error && requests < MaxRequests
        && now.keys.size - start.keys.size < MaxNewKeys && now.folders.size - start.folders.size < MaxNewFolders;
      if (!isReload || !now.isBusy) setScan(now);
    }
  };
  useEffect(() => {
    run(nothing, scan.total > 0);
    return () => rounds.current++;
  }, [reloads]);
  return [scan, () => run(scan, false)];
}

function withPage(before, page) {
  const [folders, keys] = [new Map(before.folders), new Map(before.keys)];
  let total = before.total + page.rows.length;
  for (const row of page.rows) keys.set(atob(row.key64), row);
  for (const folder of page.folders) {
    const name = atob(folder.key64);
    folders.set(name, (folders.get(name) ?? 0) + folder.count);
    total += folder.count;
  }
  return { folders, keys, total, next: page.next, isComplete: page.next === undefined };
}

// An incomplete scan may lack the opened key, if it was just created or its address was shared.
function useOpenedKey(prefix, { place, delimiter, opened }, scan) {
  const [row, setRow] = useState(null);
  const name = opened === undefined ? null : atob(opened);
  const isMissing = name !== null && name.startsWith(prefix) && !name.includes(delimiter, prefix.length)
    && !scan.isBusy && !scan.isComplete && !scan.keys.has(name);
  useEffect(() => {
    if (isMissing) ask("show", { ...place, key64: opened, most: 1 }).then(setRow, () => setRow(null));
  }, [isMissing, opened]);
  return row?.key64 === opened ? row : null;
}
