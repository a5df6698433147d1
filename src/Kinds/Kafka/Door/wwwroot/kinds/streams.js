// Topics of event streams and the groups that read them, asked for every other second. What is opened stands in the address: #/streams/kafka?find=orders&topic=orders
import { html, useEffect, useRef, useState } from "../view.js";
import { link } from "../route.js";
import { count, size } from "../parts/format.js";
import { askAs } from "../parts/keys/ask.js";
import { Login } from "../parts/keys/login.js";
import { Search } from "../parts/narrow.js";
import { Facts, Table } from "../parts/table.js";

const Pause = 2000; // ms

export const page = {
  path: "streams", title: "Streams", key: "m", view: Streams,
  when: (state) => Object.values(state.groups ?? {}).some((group) => group.kind === "kafka"),
};

function Streams({ route }) {
  const { find = "", topic = "", group = "" } = route.query;
  const keyspace = route.rest[0] ?? "";
  const [logins, setLogins] = useState(0);
  const { page, problem, locked, rates } = useStreams({ keyspace, find, topic, group }, logins);
  const retry = () => {
    location.hash = link("streams", [locked], route.query);
    setLogins(logins + 1);
  };
  const toggle = (name, value) => link("streams", route.rest, { ...route.query, [name]: route.query[name] === value ? "" : value });
  const opener = (name, value) => html`<a href=${toggle(name, value)} aria-expanded=${String(route.query[name] === value)}>${value}</a>`;
  return html`
    <div class="head"><h1>Streams</h1>
      ${page?.keyspaces.length > 1 && html`<select aria-label="Keyspace" value=${page.keyspace} onChange=${(event) => (location.hash = link("streams", [event.target.value]))}>
        ${page.keyspaces.map((name) => html`<option key=${name} value=${name}>${name}</option>`)}</select>`}
      <${Search} value=${find} /></div>
    ${problem && html`<p class="bad" role="alert">${problem}</p>`}
    ${locked && html`<section class="card">
      <${Login} keyspace=${locked} label="show the topics" done=${retry} /></section>`}
    ${page && html`
      <section class="card"><h2>Topics</h2>
        ${page.topics.length === 0 && html`<p class="quiet">${find ? "No topic is called so." : "There are none yet. The first record that a producer sends makes one."}</p>`}
        ${page.topics.length > 0 && html`<${Table} label="Topics" rows=${page.topics} keyOf=${(row) => row.name} columns=${[
          { title: "topic", cell: (row) => opener("topic", row.name) },
          { title: "partitions", cell: (row) => count(row.partitions), isNumber: true },
          { title: "records", cell: (row) => count(row.records), isNumber: true, help: "Offsets from its beginning to its end" },
          { title: "a second", cell: (row) => count(rates[row.name]), isNumber: true, help: "Records that were appended" },
          { title: "size", cell: (row) => size(row.bytes), isNumber: true, help: "As they are sent; on each node once" },
        ]} opened=${(row) => row.name === topic && page.topic?.name === topic && html`<${Topic} of=${page.topic} />`} />`}
        <${More} count=${page.moreTopics} what="topics" /></section>
      <section class="card"><h2>Groups</h2>
        ${page.groups.length === 0 && html`<p class="quiet">${find ? "No group is called so." : "No group of consumers has read anything yet."}</p>`}
        ${page.groups.length > 0 && html`<${Table} label="Groups" rows=${page.groups} keyOf=${(row) => row.name} columns=${[
          { title: "group", cell: (row) => opener("group", row.name) },
          { title: "state", cell: (row) => row.state },
          { title: "members", cell: (row) => count(row.members), isNumber: true },
          { title: "lag", cell: (row) => count(row.lag), isNumber: true, help: "Records that it has not read yet; of the changes of a keyspace, revisions" },
          { title: "topics", cell: (row) => row.topics },
        ]} opened=${(row) => row.name === group && page.group?.name === group && html`<${Group} of=${page.group} />`} />`}
        <${More} count=${page.moreGroups} what="groups" /></section>`}`;
}

const More = ({ count: left, what }) => left > 0 && html`<p class="quiet">${count(left)} more ${what}: find them by a part of their name.</p>`;

function Topic({ of }) {
  const isChanges = of.name.startsWith("changes.");
  return html`
    ${isChanges ? html`<p class="quiet">The changes of the keyspace ${of.name.slice("changes.".length)}. Nobody writes to it but whoever changes a key there.</p>` : html`
    <${Table} label=${`Partitions of ${of.name}`} rows=${of.partitions} keyOf=${(row) => row.partition} columns=${[
      { title: "partition", cell: (row) => `${of.name}-${row.partition}` },
      { title: "begins at", cell: (row) => count(row.start), isNumber: true },
      { title: "ends before", cell: (row) => count(row.next), isNumber: true },
      { title: "size", cell: (row) => size(row.bytes), isNumber: true },
    ]} />`}
    <${Facts} of=${of.settings} />`;
}

function Group({ of }) {
  return html`
    ${of.places.length === 0 ? html`<p class="quiet">It has not told yet how far it is.</p>` : html`<${Table} label=${`Offsets of ${of.name}`} rows=${of.places} keyOf=${(row) => `${row.topic}/${row.partition}`} columns=${[
      { title: "topic", cell: (row) => row.topic },
      { title: "partition", cell: (row) => String(row.partition), isNumber: true },
      { title: "goes on at", cell: (row) => count(row.offset), isNumber: true },
      { title: "lag", cell: (row) => count(row.lag), isNumber: true },
    ]} />`}
    ${of.members.length > 0 && html`<${Table} label=${`Members of ${of.name}`} rows=${of.members} keyOf=${(row) => row.id} columns=${[
      { title: "member", cell: (row) => row.client || row.id },
      { title: "from", cell: (row) => row.host },
    ]} />`}
    <${Facts} of=${{ generation: of.generation > 0 && count(of.generation), "shared by": of.protocol }} />`;
}

// What the server says, and how many records a second have come since it said it last.
function useStreams(question, logins) {
  const [seen, setSeen] = useState({ page: null, problem: "", rates: {} });
  const before = useRef(null);
  useEffect(() => {
    let timer = 0;
    let isOver = false;
    const load = async () => {
      if (document.visibilityState !== "hidden") {
        const next = await askAs("streams", question).then(
          (page) => ({ page, problem: "" }),
          (error) => ({ page: null, problem: error.message, locked: error.login && error.keyspace }));
        if (isOver) return;
        setSeen({ ...next, rates: next.page ? ratesOf(before, next.page) : {} });
      }
      timer = setTimeout(load, Pause);
    };
    load();
    return () => {
      isOver = true;
      clearTimeout(timer);
    };
  }, [question.keyspace, question.find, question.topic, question.group, logins]);
  return seen;
}

function ratesOf(before, page) {
  const now = { at: performance.now(), keyspace: page.keyspace, appended: Object.fromEntries(page.topics.map((topic) => [topic.name, topic.appended])), rates: {} };
  const last = before.current;
  if (last?.keyspace === page.keyspace) {
    if (now.at - last.at < Pause / 2) return last.rates; // Somebody has opened something: too short to tell.
    for (const { name, appended } of page.topics) if (name in last.appended && appended !== undefined) now.rates[name] = Math.max(0, ((appended - last.appended[name]) * 1000) / (now.at - last.at));
  }
  before.current = now;
  return now.rates;
}
