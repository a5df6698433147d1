// DynamoDB tables and their items. The address holds the search: #/tables/dynamodb/orders?partition=ann
import { html, useState } from "../view.js";
import { link } from "../route.js";
import { visible } from "../parts/bytes.js";
import { count, size } from "../parts/format.js";
import { askAs } from "../parts/keys/ask.js";
import { Login } from "../parts/keys/login.js";
import { Comparison } from "../parts/kinds/cap-comparison.js";
import { Items } from "../parts/kinds/table-items.js";
import { Search, indexesOf, keysOf, requestOf } from "../parts/kinds/table-search.js";
import { usePolled } from "../parts/polling.js";
import { Facts, Table } from "../parts/table.js";

const keyspacesOf = (state) => [...new Set(
  Object.values(state.groups ?? {}).filter((group) => group.kind === "dynamodb").map((group) => group.keyspace))];

export const page = {
  path: "tables", title: "Tables", key: "d", view: Tables, when: (state) => keyspacesOf(state).length > 0,
  lab: { cap: { title: "CAP", view: Comparison } },
};

const read = (keyspace, operation, request) => askAs("tables/read", { keyspace, operation, request });

const Problem = ({ error }) => error && html`<p class="bad" role="alert">${visible(error.message)}</p>`;

function Tables({ state, route }) {
  const keyspaces = keyspacesOf(state);
  const [keyspace = keyspaces[0], name] = route.rest;
  const after = name ? undefined : route.query.after;
  const [reloads, setReloads] = useState(0);
  const reload = () => setReloads(reloads + 1);
  // Describing a table measures it, so only the list is polled.
  const { value, error } = usePolled(
    () => (name ? read(keyspace, "DescribeTable", { TableName: name })
      : read(keyspace, "ListTables", { ExclusiveStartTableName: after })),
    [keyspace, name, after], reloads, Boolean(name));
  return html`
    <div class="head"><h1>Tables</h1>
      ${keyspaces.length > 1 && html`<select aria-label="Keyspace" value=${keyspace}
        onChange=${(event) => (location.hash = link("tables", [event.target.value]))}>
        ${keyspaces.map((one) => html`<option key=${one} value=${one}>${one}</option>`)}</select>`}
      ${name && html`<a href=${link("tables", [keyspace])}>All tables</a>`}</div>
    <${Problem} error=${error} />
    ${error?.login && html`<section class="card"><${Login} keyspace=${keyspace} done=${reload} /></section>`}
    ${value?.sites > 0 && html`<p>This is an available keyspace, so reads can be stale. The table${" "}
      <a href=${link("tables", [keyspace, "quorate.conflicts"])}>quorate.conflicts</a> lists overwritten writes.</p>`}
    ${value && (name
      ? html`<${Definition} table=${value.response.Table} />
        <${Contents} keyspace=${keyspace} table=${value.response.Table} query=${route.query} reloads=${reloads}
          reload=${reload} />`
      : html`<${Names} keyspace=${keyspace} list=${value.response} after=${after} />`)}`;
}

function Names({ keyspace, list, after }) {
  return html`<section class="card">
    ${list.TableNames.length === 0
      ? html`<p class="quiet">There are no tables that you can see. Create one with any DynamoDB client.</p>`
      : html`<${Table} label="Tables" rows=${list.TableNames} keyOf=${(name) => name} columns=${[
        { title: "Table", cell: (name) => html`<a href=${link("tables", [keyspace, name])}>${name}</a>` },
      ]} />`}
    <${Pages} after=${after} next=${list.LastEvaluatedTableName}
      linkTo=${(start) => link("tables", [keyspace], { after: start })} />
  </section>`;
}

function Definition({ table }) {
  const [partition, sort] = keysOf(table).map((key) => `${visible(key.name)} (${key.type})`);
  const describe = ({ IndexName, IndexStatus = "LOCAL" }) =>
    `${IndexName} (${IndexStatus === "ACTIVE" ? "global" : IndexStatus.toLowerCase()})`;
  return html`<section class="card"><h2>${table.TableName}</h2>
    <${Facts} of=${{
      "Partition key": partition,
      "Sort key": sort,
      Status: table.TableStatus !== "ACTIVE" && table.TableStatus,
      "Approximate size": `${count(table.ItemCount)} items, ${size(table.TableSizeBytes)}`,
      Indexes: indexesOf(table).map(describe).join(", "),
      Stream: table.StreamSpecification?.StreamViewType,
    }} /></section>`;
}

function Contents({ keyspace, table, query, reloads, reload }) {
  const { after, ...search } = query;
  const { value, error } = usePolled(
    async () => (await read(keyspace, ...requestOf(table, query))).response, [query, reloads], reloads, true);
  const linkTo = (fields) => link("tables", [keyspace, table.TableName], fields);
  const run = (fields) => (linkTo(fields) === linkTo(query) ? reload() : (location.hash = linkTo(fields)));
  return html`
    <section class="card"><${Search} table=${table} search=${search} run=${run} /></section>
    <${Problem} error=${error} />
    ${value && html`<section class="card key items">
      <h2>${count(value.Count)} of ${count(value.ScannedCount)} items on this page match</h2>
      <${Items} items=${value.Items} keys=${[...keysOf(table, query.index), ...keysOf(table)]} />
      <${Pages} after=${after} next=${JSON.stringify(value.LastEvaluatedKey)}
        linkTo=${(start) => linkTo({ ...search, after: start })} />
    </section>`}`;
}

const Pages = ({ after, next, linkTo }) => (after || next) && html`<p class="key-buttons">
  ${after && html`<a href=${linkTo("")}>First page</a>`}${next && html`<a href=${linkTo(next)}>Next page</a>`}</p>`;
