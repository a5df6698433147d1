// Exchanges and SNS topics, and the bindings and subscriptions through which they reach queues.
import { html } from "../../view.js";
import { visible } from "../bytes.js";
import { count } from "../format.js";
import { Table } from "../table.js";

const pairs = (of) => visible(Object.entries(of).map(([name, one]) => `${name}=${JSON.stringify(one)}`).join(", "));
const exchange = (place, name) => html`<a href=${place.exchanges(name)}>${visible(name)}</a>`;

const Section = ({ title, rows, total = rows.length, columns, empty }) => html`<section class="card"><h2>${title}</h2>
  ${rows.length === 0 ? html`<p class="quiet">${empty}</p>`
    : html`<${Table} label=${title} rows=${rows} keyOf=${(row) => rows.indexOf(row)} columns=${columns} />`}
  ${total > rows.length && html`<p class="quiet">${count(total - rows.length)} more are not shown.</p>`}
</section>`;

export const Exchanges = ({ of, place }) => html`
  <${Section} title="Exchanges" rows=${of.exchanges} total=${of.exchangeCount}
    empty="No exchange matches. A built-in exchange is shown once it has a binding." columns=${[
      { title: "Exchange", cell: (row) => exchange(place, row.name) },
      { title: "Virtual host", cell: (row) => visible(row.vhost) },
      { title: "Type", cell: (row) => row.type + (row.internal ? ", internal" : "") },
      { title: "Arguments", cell: (row) => pairs(row.arguments) },
      { title: "Bindings", cell: (row) => count(row.bindings), isNumber: true },
      { title: "Delayed", cell: (row) => count(row.messages_delayed), isNumber: true },
    ]} />
  <${Bindings} of=${of} place=${place} />`;

// A member of an earlier release sends no bindings.
export const Bindings = ({ of, place }) => of.bindings && html`
  <${Section} title="Bindings" rows=${of.bindings} total=${of.bindingCount}
    empty="There are no bindings to show. The default exchange reaches each queue by its name." columns=${[
      {
        title: "From exchange",
        cell: (row) => (row.subscription ? html`SNS topic <a href=${place.topics(row.source)}>${row.source}</a>`
          : exchange(place, row.source)),
      },
      { title: "Virtual host", cell: (row) => visible(row.vhost) },
      {
        title: "Routing key",
        cell: (row) => [visible(row.routing_key), row.route_paused && " (paused: its author has lost a right)"],
      },
      { title: "Arguments", cell: (row) => pairs(row.arguments) },
      {
        title: "To",
        cell: (row) => (row.destination_type === "exchange" ? html`Exchange ${exchange(place, row.destination)}`
          : html`<a href=${place.link({ vhost: row.vhost, name: row.destination })}>${visible(row.destination)}</a>`),
      },
    ]} />`;

export const DelayedExchanges = ({ rows = [], place }) => rows.length > 0 && html`
  <${Section} title="Messages in delayed exchanges" rows=${rows} columns=${[
    { title: "Exchange", cell: (row) => exchange(place, row.name) },
    { title: "Virtual host", cell: (row) => visible(row.vhost) },
    { title: "Delayed", cell: (row) => count(row.delayed), isNumber: true },
  ]} />`;

export const Topics = ({ of, place }) => html`
  <${Section} title="SNS topics" rows=${of.topics} total=${of.topicCount}
    empty="No topic matches. Create one with any SNS client." columns=${[
      { title: "Topic", cell: (row) => html`<a href=${place.topics(row.name)}>${visible(row.name)}</a>` },
      { title: "Subscriptions", cell: (row) => count(row.subscriptions), isNumber: true },
    ]} />
  <${Section} title="Subscriptions" rows=${of.subscriptions} total=${of.subscriptionCount}
    empty="There are no subscriptions to show." columns=${[
      { title: "Topic", cell: (row) => visible(row.topic) },
      {
        title: "Queue",
        cell: (row) => (row.missing ? `${visible(row.queue)} (does not exist)`
          : html`<a href=${place.link({ vhost: "/", name: row.queue })}>${visible(row.queue)}</a>`),
      },
      {
        title: "Delivery",
        cell: (row) => (row.paused ? "Paused: its author has lost a right" : row.raw ? "Raw" : "JSON envelope"),
      },
      { title: "Filter", cell: (row) => row.filter && `${row.scope}: ${visible(row.filter.replace(/\n\s*/g, " "))}` },
    ]} />`;
