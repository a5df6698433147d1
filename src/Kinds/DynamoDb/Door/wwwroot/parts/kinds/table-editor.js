// The forms that create, edit and delete an item. A value is never converted: a number stays the text of its digits,
// and an attribute that the user has not changed is not written. Conditions use the parameter Expected, which unlike
// an expression is not limited to 4,096 bytes.
import { html, useState } from "../../view.js";
import { visible } from "../bytes.js";
import { Choice, Problem } from "../forms.js";
import { Form, TextField } from "../keys/editor.js";
import { usePolled } from "../polling.js";

const MaxConditions = 1300; // The server takes 4,096 nodes, and a comparison has three.

// The title of each type, and an example of its text. A field would change a carriage return, so "Escaped" exists.
const types = {
  S: ["String", ""], Escaped: ["String (JSON)", '"one\\r\\ntwo"'], N: ["Number", "12.5"],
  B: ["Binary (base64)", "AP8="], BOOL: ["Boolean", "true"], NULL: ["Null", ""],
  L: ["List", '[{"S": "a"}, {"N": "1"}]'], M: ["Map", '{"city": {"S": "Oslo"}}'],
  SS: ["String set", '["a", "b"]'], NS: ["Number set", '["1", "2.5"]'], BS: ["Binary set", '["AP8="]'],
};
const titles = Object.fromEntries(Object.entries(types).map(([type, [title]]) => [type, title]));

const escapeOf = (text) =>
  text.split("").map((unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`).join("");

function rowOf([name, value]) {
  const [[type, content]] = Object.entries(value);
  const plain = type === "S" && content.replace(/[\n\t]/g, "");
  if (type === "N" || type === "B" || (type === "S" && visible(plain) === plain)) return { name, type, text: content };
  const text = JSON.stringify(content).replace(/[\p{Cc}\p{Cf}\p{Zl}\p{Zp}\p{Co}\p{Cn}]/gu, escapeOf);
  return { name, type: type === "S" ? "Escaped" : type, text };
}

function valueOf({ name, type, text }) {
  if (type === "NULL") return { NULL: true };
  if (type === "S") return { S: text };
  if (type === "N" || type === "B") return { [type]: text.trim() };
  const invalid = (problem) => new Error(`The value of ${name} ${problem}, for example ${types[type][1]}.`);
  let content, hasNumber;
  try {
    content = JSON.parse(text, (_, inner) => ((hasNumber ||= typeof inner === "number"), inner));
  } catch {
    throw invalid("must be JSON");
  }
  if (hasNumber) throw invalid("must have its numbers in quotes, so that no digit is lost");
  return { [type === "Escaped" ? "S" : type]: content };
}

const mapOf = (names, entryOf) => Object.fromEntries(names.map((name) => [name, entryOf(name)]));
const keyOf = (item, keys) => mapOf(keys.map((key) => key.name), (name) => item[name]);
const expected = (item, names) =>
  mapOf(names, (name) => (Object.hasOwn(item, name) ? { Value: item[name] } : { Exists: false }));

const changedMeanwhile = "Another client has changed or deleted this item, so nothing was written. "
  + "Cancel, and open the item again to see its current values.";

const explain = (conflict) => (error) => {
  throw error.status === 409 ? new Error(conflict) : error;
};

async function readItem(store, item) {
  const request = { TableName: store.table, Key: keyOf(item, store.keys), ConsistentRead: true };
  const { Item } = (await store.read("GetItem", request)).response;
  if (!Item) throw Object.assign(new Error("Another client has deleted this item."), { status: 404 });
  return Item;
}

function Attribute({ row, isNew, set, remove }) {
  const label = row.name || "new attribute";
  const text = {
    class: "mono", "aria-label": `Value of ${label}`, placeholder: types[row.type][1], spellcheck: false,
    rows: Math.min(6, row.text.split("\n").length + Math.floor(row.text.length / 60)), value: row.text,
    readOnly: row.isKey && !isNew, onInput: (event) => set({ text: event.target.value }),
  };
  return html`<div class="attribute" role="group" aria-label=${`Attribute ${label}`}>
    ${row.isAdded
      ? html`<${TextField} label="Name" placeholder="Name" required value=${row.name}
          set=${(name) => set({ name })} />`
      : html`<b class="bytes">${visible(row.name)}</b>`}
    ${row.isKey ? html`<span class="quiet">${titles[row.type]}, key</span>`
      : html`<${Choice} label="Type" options=${titles} value=${row.type} set=${(type) => set({ type })} />`}
    ${row.type === "NULL" ? html`<span></span>` : html`<textarea ...${text}></textarea>`}
    ${!row.isKey && html`<button type="button" aria-label=${`Remove ${label}`} onClick=${remove}>Remove</button>`}
  </div>`;
}

// Without `item`, it creates one.
function Editor({ store, item, done, cancel }) {
  const keyNames = store.keys.map((key) => key.name);
  const [first] = useState(() => [
    ...store.keys.map(({ name, type }) => (
      { ...(item ? rowOf([name, item[name]]) : { name, type, text: "" }), isKey: true })),
    ...Object.entries(item ?? {}).filter(([name]) => !keyNames.includes(name)).map(rowOf),
  ]);
  const [rows, setRows] = useState(first);
  const send = async () => {
    const [before, after] = [first, rows].map((list) => new Map(list.map((row) => [row.name, row])));
    if (after.size < rows.length) throw new Error("Two attributes have the same name.");
    if (!item) {
      const Item = mapOf([...after.keys()], (name) => valueOf(after.get(name)));
      return store.write("PutItem", { TableName: store.table, Item, Expected: expected({}, keyNames) })
        .catch(explain("An item with this key already exists, so nothing was written."));
    }
    const differs = (name) => ["type", "text"].some((part) => before.get(name)?.[part] !== after.get(name)?.[part]);
    const changed = [...new Set([...before.keys(), ...after.keys()])].filter(differs);
    if (changed.length === 0) throw new Error("You have not changed anything.");
    return store.write("UpdateItem", {
      TableName: store.table, Key: keyOf(item, store.keys), Expected: expected(item, [...keyNames, ...changed]),
      AttributeUpdates: mapOf(changed, (name) => (
        after.has(name) ? { Value: valueOf(after.get(name)) } : { Action: "DELETE" })),
    }).catch(explain(changedMeanwhile));
  };
  const add = () => setRows([...rows, { name: "", type: "S", text: "", isAdded: true }]);
  return html`<${Form} label=${item ? "Edit item" : "New item"} action=${item ? "Save item" : "Create item"}
    send=${send} done=${() => done(item ? "Saved the item." : "Created the item.")} cancel=${cancel}>
    ${rows.map((row, i) => html`<${Attribute} key=${i} row=${row} isNew=${!item}
      set=${(change) => setRows((all) => all.with(i, { ...all[i], ...change }))}
      remove=${() => setRows(rows.toSpliced(i, 1))} />`)}
    <p><button type="button" onClick=${add}>Add attribute</button></p><//>`;
}

// The same value can have its attributes and the members of its sets in any order.
const canonical = (item) => JSON.stringify(item, (name, value) => (
  Array.isArray(value) ? (["SS", "NS", "BS"].includes(name) ? value.toSorted() : value)
    : value instanceof Object ? mapOf(Object.keys(value).sort(), (inner) => value[inner]) : value));

function Deletion({ store, item, done, cancel, children }) {
  const send = async () => {
    // No condition can say that an item has no further attribute, so it is read once more.
    if (canonical(await readItem(store, item)) !== canonical(item)) throw new Error(changedMeanwhile);
    const Expected = expected(item, Object.keys(item).slice(0, MaxConditions));
    const request = { TableName: store.table, Key: keyOf(item, store.keys), Expected, ReturnValues: "ALL_OLD" };
    const { Attributes } = (await store.write("DeleteItem", request).catch(explain(changedMeanwhile))).response;
    if (canonical(Attributes) !== canonical(item)) {
      throw new Error("The item was deleted, but another client had changed it at that moment. "
        + `Its last value was: ${JSON.stringify(Attributes)}`);
    }
  };
  return html`<${Form} label="Delete item" action="Delete item" send=${send} done=${() => done("Deleted the item.")}
    cancel=${cancel}><p class="bad">This deletes the item permanently.</p>${children}<//>`;
}

export const NewItem = Editor;

/** Edits or deletes an item. A listed item may be stale or an index's projection, so the current one is read first. */
export function ChangeItem({ store, listed, isDeletion, view: View, ...ends }) {
  const { value: item, error } = usePolled(() => readItem(store, listed), [], 0, true);
  if (!item) return error ? html`<${Problem} error=${error} />` : html`<p class="quiet">Reading the item…</p>`;
  return isDeletion ? html`<${Deletion} store=${store} item=${item} ...${ends}><${View} item=${item} /><//>`
    : html`<${Editor} store=${store} item=${item} ...${ends} />`;
}
