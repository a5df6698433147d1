// The form that creates a table with its keys and indexes.
import { html, useState } from "../../view.js";
import { Choice } from "../forms.js";
import { Form, TextField } from "../keys/editor.js";

const keyTypes = { S: "String", N: "Number", B: "Binary" };
const scopes = { Global: "Global", Local: "Local (same partition key)" };
const projections = { ALL: "All attributes", KEYS_ONLY: "Only the keys", INCLUDE: "The keys and some attributes" };
const noKeys = { partition: "", partitionType: "S", sort: "", sortType: "S" };
const newIndex = { ...noKeys, name: "", scope: "Global", projection: "ALL", included: "" };

function requestOf(table, indexes) {
  const types = new Map();
  const key = (AttributeName, type, KeyType) => {
    if ((types.get(AttributeName) ?? type) !== type) {
      throw new Error(`The attribute ${AttributeName} must have the same type in every key.`);
    }
    types.set(AttributeName, type);
    return { AttributeName, KeyType };
  };
  const schema = (first, { sort, sortType }) =>
    [key(first.partition, first.partitionType, "HASH"), ...(sort ? [key(sort, sortType, "RANGE")] : [])];
  const request = { TableName: table.name, BillingMode: "PAY_PER_REQUEST", KeySchema: schema(table, table) };
  for (const index of indexes) {
    const included = index.projection === "INCLUDE" ? index.included.split(",").map((name) => name.trim()) : undefined;
    (request[`${index.scope}SecondaryIndexes`] ??= []).push({
      IndexName: index.name,
      KeySchema: schema(index.scope === "Local" ? table : index, index),
      Projection: { ProjectionType: index.projection, NonKeyAttributes: included },
    });
  }
  const AttributeDefinitions = [...types].map(([AttributeName, AttributeType]) => ({ AttributeName, AttributeType }));
  return { ...request, AttributeDefinitions };
}

// Returns the properties that bind a field to a member of a draft.
const binder = (draft, set) => (name) => ({ value: draft[name], set: (value) => set({ ...draft, [name]: value }) });

const Keys = ({ bind, isLocal }) => html`
  ${!isLocal && html`<div class="pair"><${TextField} label="Partition key" required ...${bind("partition")} />
    <${Choice} label="Partition key type" options=${keyTypes} ...${bind("partitionType")} /></div>`}
  <div class="pair">
    <${TextField} label="Sort key" required=${isLocal} placeholder=${isLocal ? "" : "Optional"} ...${bind("sort")} />
    <${Choice} label="Sort key type" options=${keyTypes} ...${bind("sortType")} /></div>`;

function Index({ number, index, set, remove }) {
  const bind = binder(index, set);
  return html`<fieldset><legend>Index ${number}</legend>
    <div class="pair"><${TextField} label="Index name" required ...${bind("name")} />
      <${Choice} label="Scope" options=${scopes} ...${bind("scope")} /></div>
    <${Keys} bind=${bind} isLocal=${index.scope === "Local"} />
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
