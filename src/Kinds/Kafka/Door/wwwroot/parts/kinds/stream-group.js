// An opened consumer group: its offsets, its members, and the form that resets the offsets.
import { html, useEffect, useRef, useState } from "../../view.js";
import { visible } from "../bytes.js";
import { count } from "../format.js";
import { Form } from "../keys/editor.js";
import { Facts, Table, useFirst } from "../table.js";
import { PartitionSelect, PositionFields, Select, positionOf } from "./stream-position.js";

const memberColumns = [
  { title: "Client ID", cell: (row) => visible(row.client) },
  { title: "Member ID", cell: (row) => visible(row.id) },
  { title: "Host", cell: (row) => row.host },
  { title: "Assigned partitions", cell: (row) => count(row.partitions), isNumber: true },
];

const changeColumns = [
  { title: "Topic", cell: (row) => row.topic },
  { title: "Partition", cell: (row) => String(row.partition), isNumber: true },
  { title: "Committed offset", cell: (row) => row.previous ?? "None", isNumber: true },
  { title: "New offset", cell: (row) => row.offset, isNumber: true },
];

/** The groups that consume one topic. `group` has the details of the one that is open. */
export function Consumers({ topic, partitions, group, topics, query, stream }) {
  const [rows, more] = useFirst(topic.consumers ?? []);
  if (!topic.consumers) return html`<p class="quiet">Loading…</p>`;
  const isOpen = (row) => row.name === query.group;
  const columns = [
    {
      title: "Group",
      cell: (row) => html`<a href=${stream.link({ ...query, group: isOpen(row) ? "" : row.name })}
        aria-expanded=${String(isOpen(row))}>${visible(row.name)}</a>`,
    },
    { title: "State", cell: (row) => row.state },
    { title: "Members", cell: (row) => count(row.members), isNumber: true, help: "With partitions of this topic" },
    {
      title: "Committed partitions", cell: (row) => `${count(row.committed)} of ${count(partitions)}`, isNumber: true,
      help: "The partitions in which the group has committed an offset",
    },
    {
      title: "Lag", isNumber: true, help: "End offset minus committed offset, over this topic's committed partitions",
      cell: (row) => (row.lag === undefined ? "Unknown"
        : `${row.committed < partitions ? "at least " : ""}${count(row.lag)}`),
    },
  ];
  return html`
    ${rows.length === 0 ? html`<p class="quiet">No consumer group that you may see has a committed offset or an
      ${" "}assigned partition in this topic.</p>` : html`
      <${Table} label=${`Consumer groups of ${topic.name}`} rows=${rows} keyOf=${(row) => row.name} columns=${columns}
        opened=${(row) => isOpen(row) && group?.name === row.name
          && html`<${Group} of=${group} topics=${topics} stream=${stream} />`} />`}
    ${more}
    ${topic.uncheckedGroups > 0 && html`<p class="warn">This list may be incomplete, because${" "}
      ${count(topic.uncheckedGroups)} groups were not checked. <code>quorate stream lag</code> checks all.</p>`}`;
}

export function Group({ of, topics, stream }) {
  const [isResetting, setResetting] = useState(false);
  const isActive = of.members.length > 0;
  const facts = {
    "Group protocol": of.type,
    [of.type === "consumer" ? "Assignment epoch" : "Generation"]: of.generation > 0 && count(of.generation),
    Assignor: visible(of.protocol),
    "Waits for transaction": of.heldBy,
  };
  const offsetColumns = [
    { title: "Topic", cell: (row) => html`<a href=${stream.link({ topic: row.topic })}>${row.topic}</a>` },
    { title: "Partition", cell: (row) => String(row.partition), isNumber: true },
    { title: "Committed offset", cell: (row) => String(row.offset), isNumber: true },
    { title: "End offset", cell: (row) => String(row.end), isNumber: true },
    { title: "Lag", cell: (row) => count(row.lag), isNumber: true },
  ];
  return html`<div class="key">
    ${of.places.length === 0 ? html`<p class="quiet">The group has no committed offsets.</p>` : html`
      <${Table} label=${`Offsets of ${of.name}`} rows=${of.places} keyOf=${(row) => `${row.topic}/${row.partition}`}
        columns=${offsetColumns} />`}
    ${isActive && html`
      <${Table} label=${`Members of ${of.name}`} rows=${of.members} keyOf=${(row) => row.id}
        columns=${memberColumns} />`}
    <${Facts} of=${facts} />
    ${stream.mayChange && (isResetting
      ? html`<${Reset} of=${of} topics=${topics} stream=${stream} close=${() => setResetting(false)} />`
      : html`<p class="key-buttons">
        <button disabled=${isActive} onClick=${() => setResetting(true)}>Reset offsets</button>
        ${isActive && html`<span class="quiet">Stop the group's consumers first. Its state must be Empty.</span>`}
      </p>`)}
  </div>`;
}

function Reset({ of, topics, stream, close }) {
  const [{ topic, partition }, setScope] = useState({ topic: "", partition: "" });
  const [choice, setChoice] = useState({ position: "earliest" });
  const [plan, setPlan] = useState(null);
  const names = [...new Set([...of.places.map((place) => place.topic), ...topics.map((one) => one.name)])];
  const total = topics.find((one) => one.name === topic)?.partitions;
  const numbers = total ? [...Array(total).keys()]
    : of.places.filter((place) => place.topic === topic).map((place) => place.partition);
  const needsTopic = choice.position === "offset";
  const preview = async () => {
    if (needsTopic && !topic) throw new Error("Choose a topic. An offset has a meaning only within one topic.");
    const question = { group: of.name, topic, partition: partition || null, ...positionOf(choice) };
    return { question, changes: (await stream.ask("preview-reset", question)).changes };
  };
  const done = (answer) => {
    close();
    stream.changed(answer);
  };
  if (plan) return html`<${Confirm} plan=${plan} stream=${stream} done=${done} cancel=${() => setPlan(null)} />`;
  return html`<${Form} label="Reset offsets" action="Preview" send=${preview} done=${setPlan} cancel=${close}>
    <div class="pair">
      <${Select} label="Topic" value=${topic} set=${(name) => setScope({ topic: name, partition: "" })}
        options=${[["", needsTopic ? "Choose a topic" : "All with committed offsets"],
          ...names.map((name) => [name, name])]} />
      ${topic && html`<${PartitionSelect} value=${partition} numbers=${numbers} any="All partitions"
        set=${(number) => setScope({ topic, partition: number })} />`}
      <${PositionFields} label="Reset to" choice=${choice} set=${setChoice}
        options=${[["earliest", "Earliest (start offset)"], ["latest", "Latest (end offset)"]]} />
    </div>
  <//>`;
}

// Sends the request that was previewed, even if the fields have changed while the preview was loading.
function Confirm({ plan, stream, done, cancel }) {
  const [rows, more] = useFirst(plan.changes);
  const send = () => stream.ask("reset-offsets", plan.question);
  const warning = useRef();
  useEffect(() => {
    warning.current?.closest("form").scrollIntoView({ block: "center" });
  }, []);
  // "Show more" stays outside the form, where a click on it would commit the offsets.
  return html`<h3>Preview of the offset reset</h3>
  <${Table} label="New offsets" rows=${rows} keyOf=${(row) => `${row.topic}/${row.partition}`}
    columns=${changeColumns} />
  ${more}
  <${Form} label="Confirm the reset" action="Commit new offsets" send=${send} done=${done} cancel=${cancel}>
    <p ref=${warning} class="quiet">
      The group's consumers will continue at the new offsets, so they will repeat or skip messages.</p>
  <//>`;
}
