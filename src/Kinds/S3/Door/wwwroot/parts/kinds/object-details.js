// One object: its download, its deletion, and the members that hold its chunks.
import { html, useState } from "../../view.js";
import { visible } from "../bytes.js";
import { count, size } from "../format.js";
import { Form } from "../keys/editor.js";
import { Facts, Table } from "../table.js";
import { usePolled } from "../polling.js";

const tones = { Healthy: "good", Degraded: "warn" };

export function Details({ store, bucket, object }) {
  const [isDeleting, setDeleting] = useState(false);
  const { value, error } = usePolled(() => store.client.chunks(bucket, object.key), [bucket, object.key, object.etag]);
  const download = () => store.transfer(`Downloading ${object.key}`, async (progress) => {
    const href = URL.createObjectURL(await store.client.download(bucket, object, progress));
    Object.assign(document.createElement("a"), { href, download: object.key.split("/").pop() }).click();
    setTimeout(() => URL.revokeObjectURL(href), 60000);
    return `Downloaded ${object.key}.`;
  });
  return html`
    <${Facts} of=${{ Key: visible(object.key), Size: `${count(object.size)} bytes`, ETag: object.etag }} />
    ${isDeleting
      ? html`<${Form} label="Delete object" action="Delete object" send=${() => store.client.remove(bucket, object.key)}
          done=${() => store.changed(`Deleted ${object.key}.`)} cancel=${() => setDeleting(false)}>
          <p class="bad">This deletes the object permanently, unless the bucket has versioning enabled.</p><//>`
      : html`<p class="key-buttons"><button disabled=${store.isBusy} onClick=${download}>Download</button>
          ${store.mayChange && html`<button onClick=${() => setDeleting(true)}>Delete</button>`}</p>`}
    ${error && html`<p class="bad" role="alert">${visible(error.message)}</p>`}
    ${value && html`<${Chunks} of=${value} nodes=${store.nodes} />`}`;
}

function Chunks({ of, nodes }) {
  const memberOf = (id) => Object.entries(nodes).find(([, node]) => node.id === id) ?? [id, {}];
  const holder = ({ member, fragment }) => {
    const [name, node] = memberOf(member);
    const notes = [fragment !== undefined && `fragment ${fragment + 1}`, !node.up && "down"].filter(Boolean);
    return notes.length > 0 ? `${name} (${notes.join(", ")})` : name;
  };
  const names = (holders) => holders.map(holder).sort().join(", ");
  if (of.chunks.length === 0) {
    return html`<p class="quiet">This object is small, so it is stored in the index, on ${names(of.index)}.</p>`;
  }
  const health = (row) => html`<span class=${tones[row.health] ?? "bad"}>${row.health ?? "No response"}</span>`;
  return html`
    <${Table} label="Chunks" rows=${of.chunks} keyOf=${(row) => of.chunks.indexOf(row)} columns=${[
      { title: "Chunk", cell: (row) => String(of.chunks.indexOf(row) + 1) },
      { title: "Size", cell: (row) => size(row.bytes), isNumber: true },
      { title: "Volume", cell: (row) => String(row.volume), help: "The shard that records the chunk's holders" },
      { title: "Redundancy", cell: (row) => row.holders && (row.erasure ? `Coded ${row.erasure}` : "Replicated") },
      { title: "Members", cell: (row) => row.holders && names(row.holders) },
      { title: "Health", cell: health },
    ]} />
    ${of.more && html`<p class="quiet">Only the first ${count(of.chunks.length)} chunks are shown.</p>`}`;
}
