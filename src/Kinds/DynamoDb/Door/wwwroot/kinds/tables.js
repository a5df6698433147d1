// DynamoDB tables and their items. The address holds the search: #/tables/dynamodb/orders?partition=ann
import { html, useEffect, useState } from "../view.js";
import { link, narrow } from "../route.js";
import { visible } from "../parts/bytes.js";
import { count, size } from "../parts/format.js";
import { KeyspaceChoice, Problem } from "../parts/forms.js";
import { askAs } from "../parts/keys/ask.js";
import { Form, TextField } from "../parts/keys/editor.js";
import { Login } from "../parts/keys/login.js";
import { Comparison } from "../parts/kinds/cap-comparison.js";
import { NewTable } from "../parts/kinds/table-create.js";
import { NewItem } from "../parts/kinds/table-editor.js";
import { Items } from "../parts/kinds/table-items.js";
import { Search, indexesOf, keysOf, requestOf } from "../parts/kinds/table-search.js";
import { usePolled } from "../parts/polling.js";
import { Facts, Table } from "../parts/table.js";

const keyspacesOf = (state) => [...new Set(
  Object.values(state.groups ?? {}).filter((group) => group.kind === "dynamodb").map((group) => group.keyspace))];

export const page = {
  path: "tables", title: "Tables", key: "d", view: Tables, when: (state) => keyspacesOf(state).length > 0,
  protocols: "DynamoDB",
  lab: { cap: { title: "CAP", view: Comparison } },
  users: { kind: "dynamodb", accessKeys: "DynamoDB" },
};

const PageTables = 25; // Each one is described.
const Conflicts = "quorate.conflicts";

function Tables({ state, route }) {
  const keyspaces = keyspacesOf(state);
  const [keyspace = keyspaces[0], name] = route.rest;
  const after = name ? undefined : route.query.after;
  const [reloads, setReloads] = useState(0);
  const [notice, setNotice] = useState({});
  const changed = (text, table = name) => {
    setNotice({ text, place: link("tables", [keyspace, table ?? ""]) });
    setReloads((before) => before + 1);
  };
  const store = {
    keyspace, changed, reloads, mayChange: state.can?.actions && name !== Conflicts,
    read: (operation, request) => askAs("tables/read", { keyspace, operation, request }),
    write: (operation, request) => askAs("tables/write", { keyspace, operation, request, table: request.TableName }),
  };
  // Describing a table measures it, so it is repeated only while the table or an index is being created.
  const [looks, setLooks] = useState(0);
  const { value, error } = usePolled(
    () => (name ? store.read("DescribeTable", { TableName: name })
      : store.read("ListTables", { ExclusiveStartTableName: after, Limit: PageTables })),
    [keyspace, name, after], reloads + looks, Boolean(name));
  useEffect(() => {
    const table = value?.response.Table;
    const states = table ? [table.TableStatus, ...indexesOf(table).map((index) => index.IndexStatus)] : [];
    const timer = states.includes("CREATING") ? setTimeout(() => setLooks(looks + 1), 2000) : 0;
    return () => clearTimeout(timer);
  }, [value]);
  return html`
    <div class="head"><h1>Tables</h1>
      <${KeyspaceChoice} page="tables" names=${keyspaces} value=${keyspace} />
      ${name && html`<a href=${link("tables", [keyspace])}>All tables</a>`}</div>
    <${Problem} error=${error} />
    ${notice.text && notice.place === link("tables", [keyspace, name ?? ""]) && html`
      <p class="good" role="status">${notice.text}</p>`}
    ${error?.login && html`<section class="card"><${Login} keyspace=${keyspace} done=${() => changed()} /></section>`}
    ${value?.sites > 0 && html`<p>This is an available keyspace, so reads can be stale. The table${" "}
      <a href=${link("tables", [keyspace, Conflicts])}>${Conflicts}</a> lists overwritten writes.</p>`}
    ${value && (name
      ? html`<${Definition} store=${store} table=${value.response.Table} />
        <${Contents} store=${store} table=${value.response.Table} query=${route.query} />`
      : html`<${List} store=${store} list=${value.response} after=${after} />`)}`;
}

const keyTitles = (table) => keysOf(table).map((key) => `${visible(key.name)} (${key.type})`);

function List({ store, list, after }) {
  const { keyspace } = store;
  const [isCreating, setCreating] = useState(false);
  const describe = (TableName) => store.read("DescribeTable", { TableName })
    .then(({ response }) => ({ table: response.Table }), (error) => ({ error }));
  const { value } = usePolled(() => Promise.all(list.TableNames.map(describe)), [keyspace, list.TableNames], 0, true);
  const rows = list.TableNames.map((name, i) => ({ name, ...value?.[i] }));
  const fact = (title, of, isNumber) => ({ title, isNumber, cell: ({ table }) => table && of(table) });
  const created = (name) => {
    store.changed(`Created the table ${name}.`, name);
    location.hash = link("tables", [keyspace, name]);
  };
  return html`<section class="card">
    ${rows.length === 0 ? html`<p class="quiet">There are no tables that you can see.</p>` : html`
      <${Table} label="Tables" rows=${rows} keyOf=${(row) => row.name} columns=${[
        { title: "Table", cell: ({ name }) => html`<a href=${link("tables", [keyspace, name])}>${name}</a>` },
        fact("Partition key", (table) => keyTitles(table)[0]),
        fact("Sort key", (table) => keyTitles(table)[1]),
        fact("Indexes", (table) => count(indexesOf(table).length), true),
        fact("Items", (table) => count(table.ItemCount), true),
        fact("Size", (table) => size(table.TableSizeBytes), true),
        { title: "Status", cell: ({ table, error }) => table?.TableStatus ?? (error && visible(error.message)) },
      ]} />`}
    <${Pages} after=${after} next=${list.LastEvaluatedTableName}
      linkTo=${(start) => link("tables", [keyspace], { after: start })} />
    ${store.mayChange && !isCreating && html`
      <p class="key-buttons"><button onClick=${() => setCreating(true)}>New table</button></p>`}
  </section>
  ${isCreating && html`<section class="card">
    <${NewTable} write=${store.write} done=${created} cancel=${() => setCreating(false)} /></section>`}`;
}

function Definition({ store, table }) {
  const [typed, setTyped] = useState(null); // Null while the form is closed.
  const [partition, sort] = keyTitles(table);
  const describe = ({ IndexName, IndexStatus = "LOCAL" }) =>
    `${IndexName} (${IndexStatus === "ACTIVE" ? "global" : IndexStatus.toLowerCase()})`;
  const remove = async () => {
    if (typed !== table.TableName) throw new Error(`Type ${table.TableName} to confirm.`);
    await store.write("DeleteTable", { TableName: table.TableName });
  };
  const removed = () => {
    history.replaceState(null, "", link("tables", [store.keyspace]));
    narrow({}); // The page leaves the table before it reloads.
    store.changed(`Deleted the table ${table.TableName}.`, "");
  };
  return html`<section class="card key"><h2>${table.TableName}</h2>
    <${Facts} of=${{
      "Partition key": partition,
      "Sort key": sort,
      Status: table.TableStatus !== "ACTIVE" && table.TableStatus,
      "Approximate size": table.ItemCount === undefined ? "unknown, because a shard is unavailable"
        : `${count(table.ItemCount)} ${table.ItemCount === 1 ? "item" : "items"}, ${size(table.TableSizeBytes)}`,
      Indexes: indexesOf(table).map(describe).join(", "),
      Stream: table.StreamSpecification?.StreamViewType,
    }} />
    ${store.mayChange && (typed === null
      ? html`<p><button class="quiet" onClick=${() => setTyped("")}>Delete table</button></p>`
      : html`<${Form} label="Delete table" action="Delete table" send=${remove} done=${removed}
          cancel=${() => setTyped(null)}>
          <p class="bad">This deletes the table and all its items permanently.</p>
          <${TextField} label="Type the table's name to confirm" value=${typed} set=${setTyped} /><//>`)}
  </section>`;
}

function Contents({ store: ofKeyspace, table, query }) {
  const store = { ...ofKeyspace, table: table.TableName, keys: keysOf(table) };
  const { after, ...search } = query;
  const [isCreating, setCreating] = useState(false);
  const { value, error } = usePolled(
    async () => (await store.read(...requestOf(table, query))).response,
    [query, store.reloads, table.TableStatus], store.reloads, true);
  const linkTo = (fields) => link("tables", [store.keyspace, table.TableName], fields);
  const run = (fields) => (linkTo(fields) === linkTo(query) ? store.changed() : (location.hash = linkTo(fields)));
  const created = (text) => {
    setCreating(false);
    store.changed(text);
  };
  return html`
    <section class="card"><${Search} table=${table} search=${search} run=${run} /></section>
    <${Problem} error=${error} />
    ${isCreating && html`<section class="card"><h2>New item</h2>
      <${NewItem} store=${store} done=${created} cancel=${() => setCreating(false)} /></section>`}
    ${value && html`<section class="card key items">
      <h2>${count(value.Count)} of ${count(value.ScannedCount)} items on this page match</h2>
      ${store.mayChange && !isCreating && html`<p><button onClick=${() => setCreating(true)}>New item</button></p>`}
      <${Items} store=${store} items=${value.Items} keys=${[...keysOf(table, query.index), ...store.keys]} />
      <${Pages} after=${after} next=${JSON.stringify(value.LastEvaluatedKey)}
        linkTo=${(start) => linkTo({ ...search, after: start })} />
    </section>`}`;
}

const Pages = ({ after, next, linkTo }) => (after || next) && html`<p class="key-buttons">
  ${after && html`<a href=${linkTo("")}>First page</a>`}${next && html`<a href=${linkTo(next)}>Next page</a>`}</p>`;
