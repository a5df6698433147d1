// An opened queue: its counts, arguments, consumers and first messages, and the forms that purge and redrive it.
import { html, useEffect, useRef, useState } from "../../view.js";
import { visible } from "../bytes.js";
import { clock, count, size, span } from "../format.js";
import { Form, TextField } from "../keys/editor.js";
import { Field, Preview } from "../payload.js";
import { Facts, Table } from "../table.js";
import { Bindings } from "./queue-exchanges.js";

const PageSize = 20;
const LongWait = 60_000; // ms

export const age = (millis) =>
  (millis >= LongWait ? html`<strong class="warn">${span(millis)}</strong>` : span(millis));

const shown = (value) => visible(typeof value === "string" ? value : JSON.stringify(value));
const messages = (number) => `${count(number)} ${number === 1 ? "message" : "messages"}`;

const Pairs = ({ label, title, of = {} }) => Object.keys(of).length > 0 && html`
  <${Table} label=${label} rows=${Object.entries(of)} keyOf=${([name]) => name} columns=${[
    { title, cell: ([name]) => visible(name) }, { title: "Value", cell: ([, value]) => shown(value) },
  ]} />`;

export function Queue({ of, place }) {
  const [form, setForm] = useState(null);
  const [notice, setNotice] = useState("");
  const done = (text) => {
    setForm(null);
    setNotice(text);
    place.reload();
  };
  const open = (view) => () => {
    setNotice("");
    setForm({ view });
  };
  const targets = of.deadLetterQueues.map((one) => html`
    <a key=${one.name} href=${place.link(one)}>${visible(one.name)}</a> (${count(one.ready)} ready)${" "}`);
  return html`
    <section class="card key"><h2>${visible(of.name)}</h2>
      <${Facts} of=${{
        "Virtual host": visible(of.vhost),
        Ready: count(of.ready),
        "Oldest ready message": age(of.oldestMs),
        Unacknowledged: count(of.unacknowledged),
        "Held for": age(of.heldMs),
        "Published per second": count(of.publishRate),
        "Delivered per second": count(of.deliverRate),
        "Redelivered per second": of.redeliverRate > 0 && count(of.redeliverRate),
        "Acknowledged per second": count(of.ackRate),
        Delayed: of.delayed > 0 && count(of.delayed),
        "Dead letters": count(of.deadLetters),
        "Waiting for a dead-letter queue": of.pendingDeadLetters > 0 && count(of.pendingDeadLetters),
        Size: size(of.bytes),
        Lifetime: of.exclusive ? "Exclusive" : of.autoDelete && "Auto-delete",
        "Dead-lettered so far": of.deadLettered > 0 && count(of.deadLettered),
        "Dropped so far": of.dropped > 0 && count(of.dropped),
        "Dead-letter queues": targets.length > 0 && targets,
      }} />
      <${Pairs} label="Arguments" title="Argument" of=${of.arguments} />
      <${Pairs} label="Policy" title="Policy" of=${of.policy} />
      ${notice && !place.isReloading && html`<p class="good" role="status">${notice}</p>`}
      ${form ? html`<${form.view} of=${of} place=${place} done=${done} cancel=${() => setForm(null)} />`
        : place.mayChange && html`<p class="key-buttons">
          <button disabled=${of.ready === 0} onClick=${open(Redrive)}>Redrive dead letters</button>
          <button disabled=${of.ready === 0} onClick=${open(Purge)}>Purge</button></p>`}
    </section>
    <${Consumers} of=${of} />
    <${Bindings} of=${of} place=${place} />
    <${Messages} key=${notice} place=${place} />`;
}

function Purge({ of, place, done, cancel }) {
  const [name, setName] = useState("");
  const send = async () => {
    if (name !== visible(of.name)) throw new Error("The name does not match.");
    return `Purged ${messages((await place.ask("purge")).purged)}.`;
  };
  return html`<${Form} label="Purge" action="Delete the messages" send=${send} done=${done} cancel=${cancel}>
    <p>This permanently deletes all ready messages. Consumers keep their unacknowledged messages.</p>
    <${TextField} label="Type the queue's name to confirm" value=${name} set=${setName} />
  <//>`;
}

// Each call moves a bounded number of messages. Closing the form stops after the current call.
function Redrive({ place, done, cancel }) {
  const [progress, setProgress] = useState(0);
  const isOpen = useRef(true);
  useEffect(() => () => (isOpen.current = false), []);
  const send = async () => {
    let [moved, skipped, next] = [0, 0];
    do {
      const step = await place.ask("redrive", { next });
      [moved, skipped, next] = [moved + step.moved, skipped + step.skipped, step.next];
      setProgress(moved);
    } while (next && isOpen.current);
    return `Moved ${messages(moved)} back.` + (skipped === 0 ? "" : ` Left ${messages(skipped)} here: `
      + "they are no dead letters, or their queue is deleted, full or not writable for you.");
  };
  return html`<${Form} label="Redrive" action="Move them back" send=${send} done=${done} cancel=${cancel}>
    <p>Each dead letter in this queue returns to the end of the queue that it came from.</p>
    ${progress > 0 && html`<p role="status">Moved ${messages(progress)} so far.</p>`}
  <//>`;
}

function Consumers({ of }) {
  const columns = [
    { title: "Consumer tag", cell: (row) => visible(row.tag) },
    { title: "Connection", cell: (row) => visible(row.connection ?? "") },
    { title: "User", cell: (row) => visible(row.user ?? "") },
    { title: "Prefetch", cell: (row) => (row.prefetch ? count(row.prefetch) : "No limit"), isNumber: true },
    { title: "Unacknowledged", cell: (row) => count(row.unacknowledged), isNumber: true },
    { title: "Held for", cell: (row) => age(row.heldMs), isNumber: true },
    { title: "Acknowledgement", cell: (row) => (row.autoAck ? "Automatic" : "Manual") },
  ];
  const left = of.consumers - of.consumerDetails.length;
  return html`<section class="card"><h2>Consumers</h2>
    ${of.consumers === 0 ? html`<p class="quiet">The queue has no AMQP consumers.</p>`
      : html`<${Table} label="Consumers" rows=${of.consumerDetails} keyOf=${(row) => of.consumerDetails.indexOf(row)}
        columns=${columns} />`}
    ${left > 0 && html`<p class="quiet">${count(left)} more consumers are not shown.</p>`}
  </section>`;
}

function Messages({ place }) {
  const [page, setPage] = useState(null);
  const [problem, setProblem] = useState("");
  const [opened, setOpened] = useState(null);
  const peek = (call, next, first = 1) => place.ask(call, { count: PageSize, next }).then((answer) => {
    setPage({ call, next: answer.next, rows: answer.messages.map((one, i) => ({ ...one, number: first + i })) });
    setOpened(null);
    setProblem("");
  }, (error) => setProblem(error.message));
  const columns = [
    {
      title: "Message",
      cell: (row) => html`<button aria-expanded=${String(row === opened)} aria-label=${`Message ${row.number}`}
        onClick=${() => setOpened(row === opened ? null : row)}>${row.number}</button>`,
    },
    { title: "Routing key", cell: (row) => visible(row.routingKey) },
    { title: "Dead letter of", cell: (row) => row.death && visible(`${row.death.queue} (${row.death.reason})`) },
    { title: "Held for", cell: (row) => age(row.heldMs) },
    { title: "Body", cell: (row) => html`<${Preview} of=${row} field="body" />`, isWide: true },
  ];
  const details = (row) => row === opened && html`<div class="key">
    <${Field} label="Body" of=${row} field="body" />
    <${Facts} of=${{
      Exchange: visible(row.exchange), Published: clock(row.published), Redelivered: row.redelivered && "Yes",
    }} />
    <${Pairs} label="Properties" title="Property" of=${row.properties} />
    <${Pairs} label="Headers" title="Header" of=${row.headers} /></div>`;
  return html`<section class="card"><h2>Messages</h2>
    ${problem && html`<p class="bad" role="alert">${visible(problem)}</p>`}
    ${page && (page.rows.length === 0 ? html`<p class="quiet">There are no such messages.</p>` : html`
      <${Table} label="Messages" rows=${page.rows} keyOf=${(row) => row.number} columns=${columns}
        opened=${details} />`)}
    <p class="key-buttons"><button onClick=${() => peek("peek")}>Peek</button>
      <button onClick=${() => peek("peek-held")}>Peek at unacknowledged</button>
      ${page?.next && html`
        <button onClick=${() => peek(page.call, page.next, page.rows.at(-1).number + 1)}>Next page</button>`}
      <span class="quiet">Peeking shows the first messages, and leaves them where they are.</span></p>
  </section>`;
}
