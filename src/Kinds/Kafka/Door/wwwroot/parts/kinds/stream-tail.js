// The live tail of a topic: its newest messages, the latest first. The address holds the partition and the filter.
import { html, useEffect, useRef, useState } from "../../view.js";
import { narrow } from "../../route.js";
import { visible } from "../bytes.js";
import { count } from "../format.js";
import { TextField } from "../keys/editor.js";
import { useFirst } from "../table.js";
import { MessageTable, Warnings } from "./stream-messages.js";
import { PartitionSelect } from "./stream-position.js";

const MaxRows = 500; // As TailRanges.MaxBacklog.
const PageRows = 100; // The server's maximum. It cuts each value to about 10 KB.
const IdlePause = 1000; // ms
const BusyPause = 200; // ms

const nothing = { messages: [], received: 0, passed: 0, skipped: 0 };

export function Tail({ topic, numbers, query, stream }) {
  const { partition = "", filter = "" } = query;
  const [draft, setDraft] = useState(filter);
  const [restarts, setRestarts] = useState(0);
  const restart = () => setRestarts(restarts + 1);
  const submit = (event) => {
    event.preventDefault();
    narrow({ filter: draft });
  };
  return html`
    <form class="editor" aria-label="Filter the live tail" onSubmit=${submit}>
      <div class="pair">
        <${PartitionSelect} value=${partition} numbers=${numbers} any="All partitions"
          set=${(number) => narrow({ partition: number })} />
        <${TextField} label="Filter" placeholder="Text in key, value or headers; press Enter" value=${draft}
          set=${setDraft} />
      </div>
    </form>
    <${Follower} key=${JSON.stringify([partition, filter, restarts])} stream=${stream} restart=${restart}
      question=${{ topic, partition: partition || null, filter }} />`;
}

function Follower({ question, stream, restart }) {
  const [isPaused, setPaused] = useState(false);
  const [opened, setOpened] = useState("");
  const tail = useTail(question, stream, isPaused);
  const [rows, more] = useFirst(tail.messages, PageRows);
  const unit = question.topic.startsWith("changes.") ? "revisions" : "offsets";
  const open = (id) => {
    setOpened(id);
    if (id) setPaused(true); // New rows would push the message off the screen.
  };
  const condition = isPaused ? "Paused" : tail.problem ? "Retrying" : tail.next ? "Following" : "Connecting";
  return html`
    <p class="key-buttons">
      <button class="main" onClick=${() => setPaused(!isPaused)}>${isPaused ? "Resume" : "Pause"}</button>
      <button onClick=${restart}>Restart at the end</button>
      <b role="status">${condition}</b>
      <span class="quiet">${summaryOf(tail)}
        ${tail.behind > PageRows && ` ${count(tail.behind)} ${unit} are still to be read.`}</span></p>
    ${tail.problem && !isPaused && html`<p class="bad" role="alert">${visible(tail.problem)}</p>`}
    ${tail.passed > 0 && html`<p class="warn">The tail has skipped ${count(tail.passed)} ${unit} to stay at the end.
      ${" "}To read them, use the tab Messages.</p>`}
    <${Warnings} of=${tail} advice="The tail continues there once" />
    ${rows.length > 0 && html`<${MessageTable} label=${`Live tail of ${question.topic}`} rows=${rows}
      keyOf=${(one) => one.number} opened=${opened} setOpened=${open} topic=${question.topic} stream=${stream} />`}
    ${more}`;
}

const summaryOf = ({ received, messages }) => `${count(received)} message${received === 1 ? "" : "s"} received`
  + (received > messages.length ? `; the newest ${count(messages.length)} are kept.` : ".");

// The offsets advance only together with the rows, so a failed or abandoned request loses and repeats nothing.
function useTail(question, stream, isPaused) {
  const [tail, setTail] = useState(nothing);
  const latest = useRef(nothing);
  useEffect(() => {
    if (isPaused) return;
    let timer = 0;
    let isOver = false;
    const poll = async () => {
      const before = latest.current;
      const next = document.hidden ? before : await stream
        .ask("messages", { ...question, follow: true, limit: PageRows, after: before.next })
        .then((page) => withPage(before, page), (error) => ({ ...before, problem: error.message, error }));
      if (isOver) return;
      setTail(latest.current = next);
      const isBusy = next.behind > 0 && !next.problem && !document.hidden;
      if (!next.error?.login) timer = setTimeout(poll, isBusy ? BusyPause : IdlePause);
    };
    poll();
    return () => {
      isOver = true;
      clearTimeout(timer);
    };
  }, [isPaused]);
  return tail;
}

function withPage(before, page) {
  const fresh = page.messages.map((message, i) => ({ ...message, number: before.received + i + 1 }));
  return {
    messages: [...fresh.reverse(), ...before.messages].slice(0, MaxRows),
    received: before.received + fresh.length, passed: before.passed + page.passed,
    skipped: before.skipped + page.skipped, hasUndecoded: page.hasUndecoded ?? before.hasUndecoded,
    hidden: page.hidden, behind: page.behind, next: page.next,
  };
}
