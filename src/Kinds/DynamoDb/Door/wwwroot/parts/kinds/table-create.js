// The form that creates a table with its keys and indexes.
import { html, useState } from "../../view.js";
import { Choice } from "../forms.js";
import { Form, TextField } from "../keys/editor.js";

const keyTypes = { S: "String", N: "Number", B: "Binary" };
const scopes = { Global: "Global", Local: "Local (same partition key)" };
const projections = { ALL: "All attributes", KEYS_ONLY: "Only the keys", INCLUDE: "The keys and some attributes" };
const MaxAttributes = 4;
const newAttribute = { name: "", type: "S" };
const noKeys = { partitions: [newAttribute], sorts: [newAttribute] };
const newIndex = { ...noKeys, name: "", scope: "Global", projection: "ALL", included: "" };

function requestOf(table, indexes) {
  const types = new Map();
  const key = ({ name: AttributeName, type }, KeyType) => {
    if ((types.get(AttributeName) ?? type) !== type) {
      throw new Error(`The attribute ${AttributeName} must have the same type in every key.`);
    }
    types.set(AttributeName, type);
    return { AttributeName, KeyType };
  };
  const schema = (partitions, sorts) => [
    ...partitions.filter((one) => one.name).map((one) => key(one, "HASH")),
    ...sorts.filter((one) => one.name).map((one) => key(one, "RANGE")),
  ];
  const request = {
    TableName: table.name, BillingMode: "PAY_PER_REQUEST", KeySchema: schema(table.partitions, table.sorts),
  };
  for (const index of indexes) {
    const included = index.projection === "INCLUDE" ? index.included.split(",").map((name) => name.trim()) : undefined;
    (request[`${index.scope}SecondaryIndexes`] ??= []).push({
      IndexName: index.name,
      KeySchema: index.scope === "Local"
        ? schema(table.partitions, index.sorts.slice(0, 1)) : schema(index.partitions, index.sorts),
      Projection: { ProjectionType: index.projection, NonKeyAttributes: included },
    });
  }
  const AttributeDefinitions = [...types].map(([AttributeName, AttributeType]) => ({ AttributeName, AttributeType }));
  return { ...request, AttributeDefinitions };
}

// Returns the properties that bind a field to a member of a draft.
const binder = (draft, set) => (name) => ({ value: draft[name], set: (value) => set({ ...draft, [name]: value }) });

// The attributes of a partition key or a sort key. An attribute without a name is left out.
function Part({ title, value: attributes, set, max, isRequired }) {
  const pair = (attribute, i) => {
    const bind = binder(attribute, (next) => set(attributes.with(i, next)));
    const [label, required] = i === 0 ? [title, isRequired] : [`${title} ${i + 1}`, false];
    return html`<div class="pair" key=${i}>
      <${TextField} label=${label} required=${required} placeholder=${required ? "" : "Optional"} ...${bind("name")} />
      <${Choice} label=${`${label} type`} options=${keyTypes} ...${bind("type")} /></div>`;
  };
  return html`${attributes.slice(0, max).map(pair)}${attributes.length < max && attributes.at(-1).name && html`
    <p><button type="button" onClick=${() => set([...attributes, newAttribute])}>
      Extend the ${title.toLowerCase()}</button></p>`}`;
}

function Keys({ bind, scope }) {
  const max = scope === "Global" ? MaxAttributes : 1;
  return html`${scope !== "Local" && html`
    <${Part} title="Partition key" max=${max} isRequired ...${bind("partitions")} />`}
    <${Part} title="Sort key" max=${max} isRequired=${scope === "Local"} ...${bind("sorts")} />`;
}

function Index({ number, index, set, remove }) {
  const bind = binder(index, set);
  return html`<fieldset><legend>Index ${number}</legend>
    <div class="pair"><${TextField} label="Index name" required ...${bind("name")} />
      <${Choice} label="Scope" options=${scopes} ...${bind("scope")} /></div>
    <${Keys} bind=${bind} scope=${index.scope} />
    <div class="pair"><${Choice} label="Projection" options=${projections} ...${bind("projection")} />
      ${index.projection === "INCLUDE" && html`
        <${TextField} label="Attributes" placeholder="Names, separated by commas" required ...${bind("included")} />`}
    </div>
    <p><button type="button" onClick=${remove}>Remove index</button></p></fieldset>`;
}

/** `done` gets the table's name. */
export function NewTable({ write, done, cancel }) {
  const [table, setTable] = useState({ ...noKeys, name: "" });
  const [indexes, setIndexes] = useState([]);
  const bind = binder(table, setTable);
  const send = () => write("CreateTable", requestOf(table, indexes));
  return html`<${Form} label="New table" action="Create table" send=${send} done=${() => done(table.name)}
    cancel=${cancel}>
    <h2>New table</h2>
    <${TextField} label="Table name" required ...${bind("name")} />
    <${Keys} bind=${bind} />
    ${indexes.map((index, i) => html`<${Index} key=${i} number=${i + 1} index=${index}
      set=${(next) => setIndexes(indexes.with(i, next))} remove=${() => setIndexes(indexes.toSpliced(i, 1))} />`)}
    <p><button type="button" onClick=${() => setIndexes([...indexes, newIndex])}>Add index</button></p><//>`;
}
