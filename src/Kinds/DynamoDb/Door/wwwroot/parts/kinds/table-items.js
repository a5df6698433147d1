// A page of items. Numbers stay text, because JavaScript would round their 38 digits.
import { html, useMemo, useState } from "../../view.js";
import { visible } from "../bytes.js";
import { Table } from "../table.js";
import { ChangeItem } from "./table-editor.js";

const MaxColumns = 8;

const cut = (text, max) => visible(text.length > max ? `${text.slice(0, max)}…` : text);

function textOf(value) {
  const [[type, content]] = Object.entries(value);
  switch (type) {
    case "S": return JSON.stringify(content);
    case "B": return `base64:${content}`;
    case "NULL": return "null";
    case "L": return `[${content.map(textOf).join(", ")}]`;
    case "M": return `{${Object.entries(content).map(([name, inner]) => `${name}: ${textOf(inner)}`).join(", ")}}`;
    case "SS": case "NS": case "BS": return `{${content.map((one) => textOf({ [type[0]]: one })).join(", ")}}`;
    default: return String(content);
  }
}

function Whole({ item }) {
  const json = useMemo(() => JSON.stringify(item, null, 2).split("\n").map(visible).join("\n"), [item]);
  return html`<div class="value bytes" tabindex="0">${json}</div>`;
}

function layoutOf(items, keys) {
  const all = [...new Set([...keys.map((key) => key.name), ...items.flatMap(Object.keys)])];
  const names = all.slice(0, MaxColumns);
  const cellsOf = (item) => names.map((name) => Object.hasOwn(item, name) && cut(textOf(item[name]), 100));
  return { names, isCut: all.length > names.length, rows: items.map((item, i) => ({ i, item, cells: cellsOf(item) })) };
}

export function Items({ store, items, keys }) {
  const [open, setOpen] = useState(null); // { row, what }
  const { names, isCut, rows } = useMemo(() => layoutOf(items, keys), [items]);
  const isOpen = (row, what) => open?.row === row && open.what === what;
  const close = () => setOpen(null);
  const toggle = (row) => html`<span class="actions">${["JSON", ...store.mayChange ? ["Edit", "Delete"] : []].map(
    (what) => html`<button key=${what} aria-expanded=${String(isOpen(row, what))}
      onClick=${() => setOpen(isOpen(row, what) ? null : { row, what })}>${what}</button>`)}</span>`;
  const opened = (row) => open?.row === row && (open.what === "JSON" ? html`<${Whole} item=${row.item} />`
    : html`<${ChangeItem} key=${open.what} store=${store} listed=${row.item} isDeletion=${open.what === "Delete"}
        view=${Whole} done=${store.changed} cancel=${close} />`);
  return rows.length > 0 && html`
    ${isCut && html`<p class="quiet">Only ${MaxColumns} attributes have a column. Click JSON to see a whole item.</p>`}
    <${Table} label="Items" rows=${rows} keyOf=${(row) => row.i} columns=${[
      ...names.map((name, i) => (
        { title: cut(name, 24), cell: ({ cells }) => cells[i] && html`<span class="bytes">${cells[i]}</span>` })),
      { title: "Item", cell: toggle, isNumber: true },
    ]} opened=${opened} />`;
}
