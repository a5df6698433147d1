// Message queues, polled every two seconds. The address holds the selection:
// #/queues/amqp?find=ord&sort=deadLetters, #/queues/amqp?vhost=shop&queue=orders or #/queues/amqp?show=exchanges
import { html, useState } from "../view.js";
import { link } from "../route.js";
import { visible } from "../parts/bytes.js";
import { count, size } from "../parts/format.js";
import { askAs } from "../parts/keys/ask.js";
import { Login } from "../parts/keys/login.js";
import { age, Queue } from "../parts/kinds/queue-details.js";
import { DelayedExchanges, Exchanges, Topics } from "../parts/kinds/queue-exchanges.js";
import { Choice, Search } from "../parts/narrow.js";
import { usePolled } from "../parts/polling.js";
import { Table } from "../parts/table.js";

const MaxRows = 200;
const sorts = {
  "": "Most messages first", age: "Longest wait first", deadLetters: "Most dead letters first", name: "By name",
};

const keyspacesOf = (state) => [...new Set(
  Object.values(state.groups ?? {}).filter((group) => group.kind === "amqp").map((group) => group.keyspace))];

export const page = {
  path: "queues", title: "Queues", key: "q", view: Queues, when: (state) => keyspacesOf(state).length > 0,
  protocols: "AMQP, SQS",
  users: { kind: "amqp", accessKeys: "SQS" },
};

function Queues({ state, route }) {
  const keyspaces = keyspacesOf(state);
  const [keyspace = keyspaces[0]] = route.rest;
  const { vhost, queue, find, sort, show } = route.query;
  const [reloads, setReloads] = useState(0);
  const place = {
    mayChange: state.can?.actions,
    ask: (call, body) => askAs(`queues/${call}`, { keyspace, vhost, queue, ...body }),
    link: (of) => link("queues", [keyspace], { vhost: of.vhost, queue: of.name }),
    exchanges: (name) => link("queues", [keyspace], { show: "exchanges", find: name }),
    topics: (name) => link("queues", [keyspace], { show: "topics", find: name }),
    reload: () => setReloads((before) => before + 1),
  };
  const load = () => (queue ? place.ask("show") 
    : show ? place.ask(show === "topics" ? show : "exchanges", { find })
    : place.ask("list", { find, sort: sort || "messages", count: MaxRows }));
  const { value, error } = usePolled(
    async () => ({ ...await load(), reloads }), [keyspace, vhost, queue, find, sort, show], reloads);
  place.isReloading = !error && value?.reloads !== reloads;
  return html`
    <div class="head"><h1>Queues</h1>
      ${keyspaces.length > 1 && html`<select aria-label="Keyspace" value=${keyspace}
        onChange=${(event) => (location.hash = link("queues", [event.target.value]))}>
        ${keyspaces.map((one) => html`<option key=${one} value=${one}>${one}</option>`)}</select>`}
      ${!queue && html`<${Search} value=${find} />`}
      ${queue || show ? html`<a href=${link("queues", [keyspace])}>All queues</a>` : html`
        <${Choice} name="sort" value=${sort} label="Order" options=${sorts} />
        <a href=${place.exchanges()}>Exchanges and bindings</a>
        <a href=${place.topics()}>SNS topics</a>`}</div>
    ${error && html`<p class="bad" role="alert">${visible(error.message)}</p>`}
    ${error?.login && html`<section class="card"><${Login} keyspace=${keyspace} done=${place.reload} /></section>`}
    ${value && (queue ? html`<${Queue} key=${place.link(value)} of=${value} place=${place} />`
      : value.topics ? html`<${Topics} of=${value} place=${place} />`
      : show ? html`<${Exchanges} of=${value} place=${place} />`
      : html`<${List} list=${value} find=${find} place=${place} />
        <${DelayedExchanges} rows=${value.delayedExchanges} place=${place} />`)}`;
}

function List({ list, find, place }) {
  const number = (title, field, help) => ({ title, cell: (row) => count(row[field]), isNumber: true, help });
  const time = (title, field, help) => ({ title, cell: (row) => age(row[field]), isNumber: true, help });
  const columns = [
    { title: "Queue", cell: (row) => html`<a href=${place.link(row)}>${visible(row.name)}</a>` },
    { title: "Virtual host", cell: (row) => visible(row.vhost) },
    number("Ready", "ready", "Messages that wait for a consumer"),
    time("Oldest", "oldestMs", "How long the oldest ready message has waited"),
    number("Unacknowledged", "unacknowledged", "Messages that consumers hold"),
    time("Held for", "heldMs", "How long a consumer has held the oldest unacknowledged message"),
    number("In/s", "publishRate", "Messages that enter the queue per second"),
    number("Acks/s", "ackRate", "Acknowledgements per second"),
    number("Consumers", "consumers"),
    { title: "Delayed", cell: (row) => row.delayed > 0 && count(row.delayed), isNumber: true },
    number("Dead letters", "deadLetters", "Messages in this queue that another queue has given up"),
    { title: "Size", cell: (row) => size(row.bytes), isNumber: true, help: "Size of the ready messages' bodies" },
  ];
  const left = list.matching - list.queues.length;
  return html`<section class="card">
    ${list.queues.length === 0
      ? html`<p class="quiet">${find ? "No queue matches."
        : "There are no queues that you can see. Declare one with any AMQP or SQS client."}</p>`
      : html`<${Table} label="Queues" rows=${list.queues} keyOf=${place.link} columns=${columns} />`}
    ${left > 0 && html`<p class="quiet">${count(left)} more queues are not shown. Search for a part of a name.</p>`}
  </section>`;
}
