// One object: its versions, and of one version the metadata, tags, preview, download and the holders of its chunks.
import { html, useState } from "../../view.js";
import { visible } from "../bytes.js";
import { count, size } from "../format.js";
import { Problem } from "../forms.js";
import { Form } from "../keys/editor.js";
import { Facts, Table } from "../table.js";
import { usePolled } from "../polling.js";
import { Preview } from "./object-preview.js";
import { Versions } from "./object-versions.js";

const tones = { Healthy: "good", Degraded: "warn" };
const MetadataPrefix = "x-amz-meta-";

// The other headers describe the response, or are shown elsewhere.
const stored = /^(content-(?!length)|cache-control|expires|x-amz-(storage|object-lock|expiration|website))/;

export function Details({ store, bucket, object }) {
  const [chosen, choose] = useState(null);
  const shown = chosen ?? object;
  return html`<div class="key">
    <${Versions} store=${store} bucket=${bucket} object=${object} shown=${shown}
      show=${(version) => choose(version.isLatest ? null : version)} />
    ${shown.isDeleted ? html`<p class="quiet">This object is deleted. Choose an earlier version to see it.</p>` : html`
      <${Version} key=${JSON.stringify(shown)} store=${store} bucket=${bucket} object=${shown} isCurrent=${!chosen} />`}
  </div>`;
}

function Version({ store, bucket, object, isCurrent }) {
  const { client } = store;
  const [isDeleting, setDeleting] = useState(false);
  const headers = usePolled(() => client.headers(bucket, object), [], 0, true);
  const tags = usePolled(() => client.tags(bucket, object), [], 0, true);
  const chunks = usePolled(() => client.chunks(bucket, object), []);
  const entries = Object.entries(headers.value ?? {});
  const standard = entries.filter(([name]) => stored.test(name))
    .map(([name, value]) => [name.replace(/\b\w/g, (first) => first.toUpperCase()), visible(value)]);
  const metadata = entries.filter(([name]) => name.startsWith(MetadataPrefix))
    .map(([name, value]) => [name.slice(MetadataPrefix.length), value]);
  const download = () => store.transfer(`Downloading ${object.key}`, async (progress) => {
    const href = URL.createObjectURL(await client.download(bucket, object, progress));
    Object.assign(document.createElement("a"), { href, download: object.key.split("/").pop() }).click();
    setTimeout(() => URL.revokeObjectURL(href), 60000);
    return `Downloaded ${object.key}.`;
  });
  return html`
    <${Facts} of=${{
      Key: visible(object.key), Size: `${count(object.size)} bytes`, ETag: html`<code>${object.etag}</code>`,
      ...Object.fromEntries(standard),
    }} />
    ${isDeleting
      ? html`<${Form} label="Delete object" action="Delete object" send=${() => client.remove(bucket, object.key)}
          done=${() => store.changed(`Deleted ${object.key}.`)} cancel=${() => setDeleting(false)}>
          <p class="bad">This deletes the object permanently, unless the bucket has versioning enabled.</p><//>`
      : html`<p class="key-buttons"><button disabled=${store.isBusy} onClick=${download}>Download</button>
          ${store.mayChange && isCurrent && html`<button onClick=${() => setDeleting(true)}>Delete</button>`}</p>`}
    <div class="pair">
      <${Pairs} label="Metadata" error=${headers.error} pairs=${headers.value && metadata} />
      <${Pairs} label="Tags" error=${tags.error} pairs=${tags.value} /></div>
    ${object.size > 0 && html`<${Preview} client=${client} bucket=${bucket} object=${object} />`}
    <${Problem} error=${chunks.error} />
    ${chunks.value && html`<${Chunks} of=${chunks.value} nodes=${store.nodes} />`}`;
}

const Pairs = ({ label, pairs, error }) => html`<div role="group" aria-label=${label}><p><b>${label}</b></p>
  <${Problem} error=${error} />
  ${pairs?.length === 0 && html`<p class="quiet">None</p>`}
  ${pairs?.map(([name, value]) => html`
    <p key=${name} class="bytes"><span class="quiet">${visible(name)}:</span> ${visible(value)}</p>`)}</div>`;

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
