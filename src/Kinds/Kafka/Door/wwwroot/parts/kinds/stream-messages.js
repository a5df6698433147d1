// The messages of a topic, one page at a time. The search is in the address: position, offset, time, partition, filter.
import { html, useEffect, useRef, useState } from "../../view.js";
import { narrow } from "../../route.js";
import { visible } from "../bytes.js";
import { count, size } from "../format.js";
import { TextField } from "../keys/editor.js";
import { Content, Field, Preview, isCut } from "../payload.js";
import { Facts, Table } from "../table.js";
import { PartitionSelect, PositionFields, positionOf } from "./stream-position.js";

const MaxRows = 500; // Older pages are dropped from the table.

const idOf = (message) => `${message.partition}/${message.offset}`;

// The field with the text of a key or a value, if the server has decoded it with its schema.
const readable = (message, field) => (`${field}Decoded64` in message ? `${field}Decoded` : field);

function timeOf(time) {
  const local = new Date(time - new Date(time).getTimezoneOffset() * 60_000);
  return Number.isNaN(local.getTime()) ? String(time ?? "") : local.toISOString().replace("T", " ").slice(0, -1);
}

export function Messages({ topic, numbers, query, stream }) {
  const { position = "latest", offset = "", time = "", partition = "", filter = "" } = query;
  const search = { position, offset, time, partition, filter };
  const searchId = JSON.stringify(search);
  const [draft, setDraft] = useState(search);
  const [found, setFound] = useState(null); // { messages, scanned, skipped, hidden, hasUndecoded, next }
  const [status, setStatus] = useState({ isBusy: true });
  const [opened, setOpened] = useState("");
  const asked = useRef(0);

  const load = async (before) => {
    const number = ++asked.current;
    setStatus({ isBusy: true });
    try {
      const page = await stream.ask("messages", {
        topic, partition: partition || null, filter, ...positionOf(search), after: before?.next,
      });
      if (number !== asked.current) return;
      setFound({
        messages: [...(before?.messages ?? []), ...page.messages].slice(-MaxRows), next: page.next,
        scanned: (before?.scanned ?? 0) + page.scanned, skipped: (before?.skipped ?? 0) + page.skipped,
        hidden: page.hidden ?? before?.hidden, hasUndecoded: page.hasUndecoded ?? before?.hasUndecoded,
      });
      setStatus({});
    } catch (error) {
      if (number !== asked.current) return;
      setFound(before);
      setStatus({ problem: error.message });
    }
  };
  useEffect(() => {
    setDraft(search);
    load();
  }, [searchId]);

  const submit = (event) => {
    event.preventDefault();
    if (JSON.stringify(draft) === searchId) load();
    else narrow(draft);
  };
  return html`
    <form class="editor" aria-label="Search messages" onSubmit=${submit}>
      <div class="pair">
        <${PositionFields} label="Start at" choice=${draft} set=${setDraft}
          options=${[["latest", "Newest"], ["earliest", "Oldest"]]} />
        <${PartitionSelect} value=${draft.partition} numbers=${numbers} any="All partitions"
          set=${(number) => setDraft({ ...draft, partition: number })} />
        <${TextField} label="Filter" placeholder="Text in key, value or headers" value=${draft.filter}
          set=${(text) => setDraft({ ...draft, filter: text })} />
      </div>
      <p class="key-buttons"><button class="main">Read messages</button>
        <span class="quiet" role="status">${status.isBusy ? "Reading…" : found && summaryOf(found, filter)}</span></p>
    </form>
    ${status.problem && html`<p class="bad" role="alert">${visible(status.problem)}</p>`}
    ${found && html`<${Warnings} of=${found} advice="Read the messages again after" />`}
    ${found?.messages.length > 0 && html`<${MessageTable} label=${`Messages of ${topic}`} rows=${found.messages}
      keyOf=${idOf} opened=${opened} setOpened=${setOpened} topic=${topic} stream=${stream} />`}
    ${found?.next && html`<p><button disabled=${status.isBusy} onClick=${() => load(found)}>
      ${filter ? "Continue the search" : position === "latest" ? "Load older messages" : "Load newer messages"}
    </button></p>`}`;
}

function summaryOf({ messages, scanned, next }, filter) {
  const shown = `Showing ${count(messages.length)} message${messages.length === 1 ? "" : "s"}`;
  return `${shown}${filter ? ` of ${count(scanned)} scanned` : ""}. ${next ? "" : "There are no more."}`;
}

/** What a search or a tail could not read. */
export const Warnings = ({ of: { hidden, hasUndecoded, skipped }, advice }) => html`
  ${hidden && html`<p class="warn">${noteOf(hidden)} ${advice} the producer has committed or aborted it.</p>`}
  ${hasUndecoded
    && html`<p class="warn">Some messages could not be decoded, so the filter searched only their bytes.</p>`}
  ${skipped > 0 && html`<p class="warn">${count(skipped)} messages were skipped, because their batches
    ${" "}decompress to more than 16 MiB. Read them with quorate stream consume.</p>`}`;

function noteOf({ partition, from, partitions }) {
  return `An open transaction hides offset ${from} and all later messages of partition ${partition}.`
    + (partitions > 1 ? ` In all, ${count(partitions)} partitions have an open transaction.` : "");
}

/** Messages in a table. `opened` is the key of the one whose details are shown. */
export function MessageTable({ label, rows, keyOf, opened, setOpened, topic, stream }) {
  const toggle = (event, message) => {
    event.preventDefault();
    setOpened(opened === keyOf(message) ? "" : keyOf(message));
  };
  const columns = [
    {
      title: "Offset",
      cell: (one) => html`<a href=${stream.link({ topic, partition: `${one.partition}`, position: "offset",
        offset: `${one.offset}` })} aria-expanded=${String(opened === keyOf(one))} class="name"
        onClick=${(event) => toggle(event, one)}>${one.offset}</a>`,
    },
    { title: "Partition", cell: (one) => String(one.partition) },
    { title: "Timestamp", cell: (one) => "time" in one && html`<span class="name">${timeOf(one.time)}</span>` },
    { title: "Key", cell: (one) => html`<${Preview} of=${one} field=${readable(one, "key")} />` },
    { title: "Value", cell: (one) => html`<${Preview} of=${one} field=${readable(one, "value")} />`, isWide: true },
    { title: "Size", cell: (one) => size(one.valueBytes), isNumber: true, help: "Size of the value, uncompressed" },
  ];
  return html`<${Table} label=${label} rows=${rows} keyOf=${keyOf} columns=${columns}
    opened=${(one) => opened === keyOf(one) && html`<${Message} first=${one} topic=${topic} stream=${stream} />`} />`;
}

function Decoded({ of, field }) {
  const problem = of[`${field}Problem`];
  if (problem) return html`<p class="warn">The ${field} was not decoded. ${visible(problem)}</p>`;
  return `${field}Decoded64` in of
    && html`<${Field} label=${`Decoded ${field}`} of=${of} field=${`${field}Decoded`} />`;
}

// A page has only the beginning of a large message, so an opened one is read again by itself.
function Message({ first, topic, stream }) {
  const [of, setMessage] = useState(first);
  const [problem, setProblem] = useState("");
  useEffect(() => {
    const isPartial = first.isUndecoded || ["key", "value"].some((field) => isCut(first, readable(first, field)))
      || first.headers.some((one) => isCut(one, "value"));
    if (!isPartial) return;
    stream.ask("messages", { topic, partition: first.partition, position: "offset", offset: first.offset, limit: 1 })
      .then(({ messages: [one] }) => one?.offset === first.offset && setMessage(one))
      .catch((error) => setProblem(error.message));
  }, []);
  const header = (field) => (row) => html`<${Content} of=${row} field=${field} />`;
  return html`<div class="key">
    ${problem && html`<p class="bad" role="alert">${visible(problem)}</p>`}
    <${Decoded} of=${of} field="key" />
    <${Field} label="Key" of=${of} field="key" />
    <${Decoded} of=${of} field="value" />
    <${Field} label="Value" of=${of} field="value" />
    ${of.headers.length > 0 && html`<${Table} label="Headers" rows=${of.headers.map((one, i) => ({ ...one, i }))}
      keyOf=${(row) => row.i}
      columns=${[{ title: "Header", cell: header("name") }, { title: "Value", cell: header("value") }]} />`}
    <${Facts} of=${{
      "Key schema": of.keySchema, "Value schema": of.valueSchema, "Headers not shown": count(of.moreHeaders),
    }} />
  </div>`;
}
