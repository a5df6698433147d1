// One topic with its messages, partitions and settings, and the forms that create a topic and produce a message.
import { html, useState } from "../../view.js";
import { narrow } from "../../route.js";
import { visible } from "../bytes.js";
import { count, size } from "../format.js";
import { BytesField, Form, TextField, draftOf, encoded } from "../keys/editor.js";
import { Table } from "../table.js";
import { Consumers } from "./stream-group.js";
import { Messages } from "./stream-messages.js";
import { PartitionSelect, Select } from "./stream-position.js";
import { Tail } from "./stream-tail.js";

const Changes = "changes.";
const tabs = {
  "": "Messages", tail: "Live tail", groups: "Consumer groups", partitions: "Partitions", settings: "Settings",
};
const forms = { produce: "Produce a message", delete: "Delete topic" };

const partitionColumns = [
  { title: "Partition", cell: (row) => String(row.partition) },
  { title: "Start offset", cell: (row) => String(row.start), isNumber: true },
  { title: "End offset", cell: (row) => String(row.next), isNumber: true },
  { title: "Size", cell: (row) => size(row.bytes), isNumber: true },
];

const settingColumns = [
  { title: "Setting", cell: (row) => html`<span class="mono">${row.name}</span>` },
  { title: "Value", cell: (row) => html`<span class="mono">${visible(row.value)}</span>` },
  { title: "Source", cell: (row) => (row.isDefault ? html`<span class="quiet">Default</span>` : "Topic") },
];

const plural = (number, noun) => `${count(number)} ${noun}${number === 1 ? "" : "s"}`;

/** The offsets of a change topic have gaps, so the server counts its revisions. */
export const recordsOf = ({ name, records }) =>
  (records !== undefined && name.startsWith(Changes) ? plural(records, "revision") : count(records));

export function Topic({ of, topics, group, query, stream }) {
  const row = topics.find((one) => one.name === of.name);
  const [form, setForm] = useState(null);
  const isChanges = of.name.startsWith(Changes);
  const tab = query.tab ?? "";
  const numbers = row ? [...Array(row.partitions).keys()] : of.partitions.map((one) => one.partition);
  const summary = [
    plural(numbers.length, "partition"),
    row?.records !== undefined && plural(row.records, isChanges ? "revision" : "message"), size(row?.bytes),
  ];
  const show = (name) => {
    setForm(null);
    narrow({ tab: name });
  };
  const shared = { topic: of.name, stream, close: () => setForm(null) };
  return html`<section class="card key">
    <h2>${of.name} <span class="quiet">${summary.filter(Boolean).join(", ")}</span></h2>
    ${isChanges && html`<p class="quiet">This read-only topic holds the changes of the keyspace${" "}
      ${of.name.slice(Changes.length)} (change data capture).</p>`}
    <p class="key-buttons">
      ${Object.entries(tabs).map(([name, text]) => html`<button key=${name}
        aria-pressed=${String(!form && tab === name)} onClick=${() => show(name)}>${text}</button>`)}
      ${stream.mayChange && !isChanges && Object.entries(forms).map(([name, text]) => html`<button key=${name}
        aria-pressed=${String(form === name)} onClick=${() => setForm(name)}>${text}</button>`)}
    </p>
    ${form === "produce" ? html`<${Produce} ...${shared} numbers=${numbers} />`
      : form === "delete" ? html`<${DeleteTopic} ...${shared} />`
      : tab === "tail" ? null
      : tab === "groups" ? html`<${Consumers} topic=${of} partitions=${numbers.length} group=${group} topics=${topics}
        query=${query} stream=${stream} />`
      : tab === "partitions" ? html`<${Table} label=${`Partitions of ${of.name}`} rows=${of.partitions}
        keyOf=${(one) => one.partition} columns=${partitionColumns} />`
      : tab === "settings" ? html`<${Settings} of=${of} />`
      : html`<${Messages} topic=${of.name} numbers=${numbers} query=${query} stream=${stream} />`}
    ${tab === "tail" && html`<${Tail} topic=${of.name} numbers=${numbers} query=${query} stream=${stream} />`}
  </section>`;
}

function Settings({ of }) {
  if (!of.settings) return html`<p class="quiet">You may not see the settings of this topic (DescribeConfigs).</p>`;
  const rowsOf = (all, isDefault) => Object.entries(all).map(([name, value]) => ({ name, value, isDefault }));
  return html`<${Table} label=${`Settings of ${of.name}`} keyOf=${(row) => row.name} columns=${settingColumns}
    rows=${[...rowsOf(of.settings, false), ...rowsOf(of.defaults, true)]} />`;
}

const Pairs = ({ label, text, set, example }) => html`<label>${label} (one name=value per line)
  <textarea class="mono" rows="2" spellcheck=${false} placeholder=${example} value=${text}
    onInput=${(event) => set(event.target.value)}></textarea></label>`;

const pairsOf = (text) => text.split("\n").filter((line) => line.trim()).map((line) => {
  const at = line.indexOf("=");
  if (at < 1) throw new Error(`The line "${line}" must have the form name=value.`);
  return { name: line.slice(0, at).trim(), value: line.slice(at + 1) };
});

export function CreateTopic({ stream, close }) {
  const [topic, setTopic] = useState("");
  const [partitions, setPartitions] = useState("");
  const [settings, setSettings] = useState("");
  const send = () => stream.ask("create-topic", {
    topic, partitions: partitions || null,
    settings: pairsOf(settings).map(({ name, value }) => ({ name, value: value.trim() })),
  });
  const done = (answer) => {
    close();
    stream.changed(answer);
  };
  return html`<${Form} label="New topic" action="Create topic" send=${send} done=${done} cancel=${close}>
    <div class="pair">
      <${TextField} label="Name" value=${topic} set=${setTopic} required />
      <${TextField} label="Partitions" value=${partitions} set=${setPartitions} inputmode="numeric"
        placeholder="Default (num.partitions)" />
    </div>
    <${Pairs} label="Settings" text=${settings} set=${setSettings}
      example=${"cleanup.policy=compact\nretention.ms=86400000"} />
  <//>`;
}

function DeleteTopic({ topic, stream, close }) {
  const [typed, setTyped] = useState("");
  const send = () => {
    if (typed !== topic) throw new Error(`Type ${topic} to confirm.`);
    return stream.ask("delete-topic", { topic });
  };
  const done = (answer) => {
    location.hash = stream.link({});
    stream.changed(answer, "");
  };
  return html`<${Form} label="Delete topic" action="Delete permanently" send=${send} done=${done} cancel=${close}>
    <p class="bad">This deletes the topic and all its messages. It cannot be undone.</p>
    <${TextField} label="Type the topic's name to confirm" value=${typed} set=${setTyped} />
  <//>`;
}

function Produce({ topic, numbers, stream, close }) {
  const [key, setKey] = useState(() => draftOf());
  const [value, setValue] = useState(() => draftOf());
  const [isTombstone, setTombstone] = useState(false);
  const [headers, setHeaders] = useState("");
  const [partition, setPartition] = useState("");
  const [partitioner, setPartitioner] = useState("");
  const send = () => stream.ask("produce", {
    partitioner: partitioner || null,
    topic, partition: partition || null, key64: encoded(key) || null, value64: isTombstone ? null : encoded(value),
    headers: pairsOf(headers).map(({ name, value: text }) => ({ name, value64: encoded({ text }) })),
  });
  const done = (answer) => {
    close();
    stream.changed(answer);
  };
  return html`<${Form} label="Produce a message" action="Produce" send=${send} done=${done} cancel=${close}>
    <div class="pair">
      <${BytesField} label="Key" draft=${key} set=${setKey} />
      <${PartitionSelect} value=${partition} set=${setPartition} numbers=${numbers}
        any="By key; random without one" />
    </div>
    ${!partition && html`<div class="field"><${Select} label="Hash" value=${partitioner} set=${setPartitioner}
      options=${[["", "The topic's hash"], ["murmur2", "murmur2, as in Java clients"],
        ["crc32", "CRC32, as in librdkafka clients"]]} /></div>`}
    ${!isTombstone && html`<${BytesField} label="Value" draft=${value} set=${setValue} hasLines />`}
    <div class="field"><label>
      <input type="checkbox" checked=${isTombstone} onChange=${(event) => setTombstone(event.target.checked)} />
      Send a null value (tombstone)</label></div>
    <${Pairs} label="Headers" text=${headers} set=${setHeaders} example="content-type=application/json" />
  <//>`;
}
