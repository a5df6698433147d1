// Kafka topics and consumer groups, polled every two seconds. The address holds the selection:
// #/streams/kafka?find=bill&group=billing, or #/streams/kafka?topic=orders&tab=settings
import { html, useEffect, useRef, useState } from "../view.js";
import { link } from "../route.js";
import { visible } from "../parts/bytes.js";
import { count, size } from "../parts/format.js";
import { askAs } from "../parts/keys/ask.js";
import { Login } from "../parts/keys/login.js";
import { Group } from "../parts/kinds/stream-group.js";
import { CreateTopic, Topic, recordsOf } from "../parts/kinds/stream-topic.js";
import { Search } from "../parts/narrow.js";
import { Table } from "../parts/table.js";

const Pause = 2000; // ms

export const page = {
  path: "streams", title: "Streams", key: "m", view: Streams,
  protocols: "Kafka",
  when: (state) => Object.values(state.groups ?? {}).some((group) => group.kind === "kafka"),
  users: { kind: "kafka" },
};

function Streams({ state, route }) {
  const { find = "", topic = "", group = "", tab } = route.query;
  const [reloads, setReloads] = useState(0);
  const [notice, setNotice] = useState(null); // The result of the last change, and the topic on whose view it stays.
  const question = { keyspace: route.rest[0] ?? "", find: topic || find, topic, group, consumers: tab === "groups" };
  const { page, problem, locked, rates } = useStreams(question, reloads);
  const retry = () => {
    location.hash = link("streams", [locked], route.query);
    setReloads(reloads + 1);
  };
  const stream = page && {
    mayChange: state.can?.actions,
    ask: (path, body) => askAs(`streams/${path}`, { keyspace: page.keyspace, ...body }),
    link: (query) => link("streams", [page.keyspace], query),
    changed: ({ done }, shown = topic) => {
      setNotice({ done, topic: shown });
      setReloads((before) => before + 1);
    },
  };
  const choose = (event) => (location.hash = link("streams", [event.target.value]));
  return html`
    <div class="head"><h1>Streams</h1>
      ${page?.keyspaces.length > 1 && html`<select aria-label="Keyspace" value=${page.keyspace} onChange=${choose}>
        ${page.keyspaces.map((name) => html`<option key=${name} value=${name}>${name}</option>`)}</select>`}
      ${topic ? html`<a href=${link("streams", route.rest)}>All topics and groups</a>`
        : html`<${Search} value=${find} />`}</div>
    ${problem && html`<p class="bad" role="alert">${visible(problem)}</p>`}
    ${notice?.topic === topic && html`<p class="good" role="status">${visible(notice.done)}</p>`}
    ${locked && html`<section class="card"><${Login} keyspace=${locked} done=${retry} /></section>`}
    ${page && (!topic ? html`
      <${Topics} page=${page} rates=${rates} find=${find} stream=${stream} />
      <${Groups} page=${page} query=${route.query} stream=${stream} />`
      : page.topic?.name === topic ? html`<${Topic} key=${`${page.keyspace}/${topic}`} of=${page.topic}
        topics=${page.topics} group=${page.group} query=${route.query} stream=${stream} />`
      : page.asked === topic && html`
        <p class="quiet">The topic ${visible(topic)} does not exist, or you may not see it.</p>`)}`;
}

function Topics({ page, rates, find, stream }) {
  const [isCreating, setCreating] = useState(false);
  const columns = [
    { title: "Topic", cell: (row) => html`<a href=${stream.link({ topic: row.name })}>${row.name}</a>` },
    { title: "Partitions", cell: (row) => count(row.partitions), isNumber: true },
    {
      title: "Messages", cell: recordsOf, isNumber: true,
      help: "End offset minus start offset. Compaction and transactions leave fewer messages than offsets.",
    },
    { title: "Messages/s", cell: (row) => count(rates[row.name]), isNumber: true, help: "Rate of appends" },
    { title: "Size", cell: (row) => size(row.bytes), isNumber: true, help: "Size of the batches on one replica" },
  ];
  return html`<section class="card"><h2>Topics</h2>
    ${page.topics.length === 0
      ? html`<p class="quiet">${find ? "No topic matches." : "There are no topics yet."}</p>`
      : html`<${Table} label="Topics" rows=${page.topics} keyOf=${(row) => row.name} columns=${columns} />`}
    <${More} count=${page.moreTopics} what="topics" />
    ${stream.mayChange && (isCreating
      ? html`<h3>New topic</h3><${CreateTopic} stream=${stream} close=${() => setCreating(false)} />`
      : html`<p class="key-buttons"><button onClick=${() => setCreating(true)}>New topic</button></p>`)}
  </section>`;
}

function Groups({ page, query, stream }) {
  const isOpen = (row) => row.name === query.group;
  const columns = [
    {
      title: "Group",
      cell: (row) => html`<a href=${stream.link({ find: query.find, group: isOpen(row) ? "" : row.name })}
        aria-expanded=${String(isOpen(row))}>${visible(row.name)}</a>`,
    },
    { title: "State", cell: (row) => row.state },
    { title: "Members", cell: (row) => count(row.members), isNumber: true },
    {
      title: "Lag", cell: (row) => count(row.lag), isNumber: true,
      help: "End offset minus committed offset, over all partitions. In a change topic, lag counts revisions.",
    },
    { title: "Topics", cell: (row) => row.topics },
  ];
  const opened = (row) => isOpen(row) && page.group?.name === row.name
    && html`<${Group} of=${page.group} topics=${page.topics} stream=${stream} />`;
  return html`<section class="card"><h2>Consumer groups</h2>
    ${page.groups.length === 0
      ? html`<p class="quiet">${query.find ? "No consumer group matches." : "There are no consumer groups yet."}</p>`
      : html`<${Table} label="Consumer groups" rows=${page.groups} keyOf=${(row) => row.name} columns=${columns}
        opened=${opened} />`}
    <${More} count=${page.moreGroups} what="consumer groups" />
  </section>`;
}

const More = ({ count: left, what }) => left > 0
  && html`<p class="quiet">${count(left)} more ${what} are not shown. Search for a part of a name.</p>`;

// Returns the server's last answer and each topic's rate of appends. A temporary failure keeps the last answer, so that
// open forms keep their input. Polling stops while the keyspace requires a login.
function useStreams(question, reloads) {
  const [seen, setSeen] = useState({ page: null, problem: "", rates: {} });
  const before = useRef(null);
  useEffect(() => {
    let timer = 0;
    let isOver = false;
    const load = async () => {
      if (document.visibilityState !== "hidden") {
        try {
          const page = await askAs("streams", question);
          if (isOver) return;
          setSeen({ page: { ...page, asked: question.topic }, problem: "", rates: ratesOf(before, page) });
        } catch (error) {
          if (isOver) return;
          const keeps = (page) => !(error.status < 500) && ["", page?.keyspace].includes(question.keyspace);
          const locked = error.login && error.keyspace;
          setSeen(({ page }) => ({ page: keeps(page) ? page : null, problem: error.message, locked, rates: {} }));
          if (locked) return;
        }
      }
      timer = setTimeout(load, Pause);
    };
    load();
    return () => {
      isOver = true;
      clearTimeout(timer);
    };
  }, [question.keyspace, question.find, question.topic, question.group, question.consumers, reloads]);
  return seen;
}

function ratesOf(before, page) {
  const appended = new Map(page.topics.map((topic) => [topic.name, topic.appended]));
  const now = { at: performance.now(), keyspace: page.keyspace, appended, rates: Object.create(null) };
  const last = before.current;
  if (last?.keyspace === page.keyspace) {
    if (now.at - last.at < Pause / 2) return last.rates; // The interval is too short for a rate.
    for (const [name, total] of appended) {
      const rate = ((total - last.appended.get(name)) * 1000) / (now.at - last.at);
      if (!Number.isNaN(rate)) now.rates[name] = Math.max(0, rate);
    }
  }
  before.current = now;
  return now.rates;
}
