// S3 buckets and objects. The address holds the selection: #/objects/s3/photos?prefix=2026/&object=2026/cat.jpg
import { html, useRef, useState } from "../view.js";
import { link, narrow } from "../route.js";
import { visible } from "../parts/bytes.js";
import { clock, size } from "../parts/format.js";
import { KeyspaceChoice, Problem } from "../parts/forms.js";
import { Form, TextField } from "../parts/keys/editor.js";
import { Login } from "../parts/keys/login.js";
import { clientOf } from "../parts/kinds/object-client.js";
import { Details } from "../parts/kinds/object-details.js";
import { usePolled } from "../parts/polling.js";
import { Table, useFirst } from "../parts/table.js";

const keyspacesOf = (state) => [...new Set(
  Object.values(state.groups ?? {}).filter((group) => group.kind === "s3").map((group) => group.keyspace))];

export const page = {
  path: "objects", title: "Objects", key: "b", view: Objects, when: (state) => keyspacesOf(state).length > 0,
  protocols: "S3",
  users: { kind: "s3", accessKeys: "S3" },
};

function Objects({ state, route }) {
  const keyspaces = keyspacesOf(state);
  const [keyspace = keyspaces[0], bucket] = route.rest;
  const { prefix = "", after, deleted } = route.query;
  const [reloads, setReloads] = useState(0);
  const [notice, setNotice] = useState(null);
  const client = clientOf(keyspace);
  const list = deleted ? client.listWithDeleted : client.list;
  const { value, error } = usePolled(
    () => (bucket ? list(bucket, prefix, after) : client.buckets()),
    [keyspace, bucket, prefix, after, deleted], reloads);
  const changed = (text, tone = "good") => {
    setNotice(text && { text, tone });
    setReloads((before) => before + 1);
  };
  const transfer = (title, run) => {
    const progress = (share) => setNotice({ text: `${title}: ${Math.floor(100 * share)} %`, isBusy: true });
    progress(0);
    run(progress).then(changed, (failure) => changed(`${title} failed. ${failure.message}`, "bad"));
  };
  const store = {
    client, changed, transfer, isBusy: notice?.isBusy, mayChange: state.can?.actions, nodes: state.nodes ?? {},
    link: (name, query) => link("objects", name ? [keyspace, name] : [keyspace], name && { deleted, ...query }),
  };
  return html`
    <div class="head"><h1>Objects</h1>
      <${KeyspaceChoice} page="objects" names=${keyspaces} value=${keyspace} />
      ${bucket && html`<a href=${store.link()}>All buckets</a>
        <input type="search" aria-label="Prefix" placeholder="Prefix" value=${prefix}
          onInput=${(event) => narrow({ prefix: event.target.value, after: "" })} />
        <label><input type="checkbox" checked=${Boolean(deleted)}
          onChange=${(event) => narrow({ deleted: event.target.checked ? "1" : "", after: "" })} />
          Show deleted</label>`}</div>
    <${Problem} error=${error} />
    ${notice && html`<p class=${notice.tone} role="status">${visible(notice.text)}</p>`}
    ${error?.login && html`<section class="card"><${Login} keyspace=${keyspace} done=${() => changed()} /></section>`}
    ${value && (bucket
      ? html`<${Bucket} store=${store} bucket=${bucket} listing=${value} query=${route.query} />`
      : html`<${Buckets} store=${store} buckets=${value} />`)}`;
}

function Buckets({ store, buckets }) {
  const [name, setName] = useState(null); // Null while the form is closed.
  const [rows, more] = useFirst(buckets);
  const created = () => {
    setName(null);
    store.changed(`Created the bucket ${name}.`);
  };
  return html`<section class="card"><h2>Buckets</h2>
    ${rows.length === 0 ? html`<p class="quiet">There are no buckets yet.</p>` : html`
      <${Table} label="Buckets" rows=${rows} keyOf=${(row) => row.name} columns=${[
        { title: "Bucket", cell: (row) => html`<a href=${store.link(row.name)}>${row.name}</a>` },
        { title: "Created", cell: (row) => clock(row.created) },
      ]} />`}
    ${more}
    ${store.mayChange && (name === null
      ? html`<p class="key-buttons"><button onClick=${() => setName("")}>New bucket</button></p>`
      : html`<${Form} label="New bucket" action="Create bucket" send=${() => store.client.createBucket(name)}
          done=${created} cancel=${() => setName(null)}>
          <${TextField} label="Name" value=${name} set=${setName} required /><//>`)}
  </section>`;
}

function Bucket({ store, bucket, listing, query }) {
  const { prefix = "", after } = query;
  const folder = prefix.slice(0, prefix.lastIndexOf("/") + 1);
  const chooser = useRef(null);
  const isOpen = (row) => !row.isFolder && row.key === query.object;
  const nameOf = (row) => html`<a aria-expanded=${row.isFolder ? undefined : String(isOpen(row))}
    href=${store.link(bucket, row.isFolder ? { prefix: row.key } : { ...query, object: isOpen(row) ? "" : row.key })}
    >${visible(row.key.slice(folder.length) || row.key)}</a>`;
  const upload = ({ target }) => {
    const files = [...target.files];
    const what = files.length === 1 ? files[0].name : `${files.length} files`;
    target.value = "";
    store.transfer(`Uploading ${what}`, async (progress) => {
      for (const [i, file] of files.entries()) {
        await store.client.upload(bucket, folder + file.name, file, (share) => progress((i + share) / files.length));
      }
      return `Uploaded ${what}.`;
    });
  };
  const remove = () => store.transfer(`Deleting ${bucket}`, async () => {
    await store.client.remove(bucket);
    location.hash = store.link();
    return `Deleted the bucket ${bucket}.`;
  });
  const isEmpty = listing.rows.length === 0;
  return html`<section class="card key">
    <h2><a href=${store.link(bucket)}>${bucket}</a>${folder.split("/").slice(0, -1).map((name, i, names) => html`
      ${" / "}<a href=${store.link(bucket, { prefix: `${names.slice(0, i + 1).join("/")}/` })}>${visible(name)}</a>`)}
    </h2>
    ${store.mayChange && html`<p class="key-buttons">
      <input type="file" multiple hidden ref=${chooser} onChange=${upload} />
      <button disabled=${store.isBusy} onClick=${() => chooser.current.click()}>Upload files</button>
      ${isEmpty && !prefix && !after && html`<button onClick=${remove}>Delete bucket</button>`}</p>`}
    ${isEmpty ? html`<p class="quiet">${prefix ? "No key has this prefix." : "The bucket has no objects."}</p>` : html`
      <${Table} label="Objects" rows=${listing.rows} keyOf=${(row) => row.key} columns=${[
        { title: "Name", cell: nameOf },
        { title: "Size", cell: (row) => (row.isDeleted ? "Deleted" : size(row.size)), isNumber: true },
        { title: "Modified", cell: (row) => clock(row.modified) },
      ]} opened=${(row) => isOpen(row) && html`<${Details} store=${store} bucket=${bucket} object=${row} />`} />`}
    ${(after || listing.next) && html`<p class="key-buttons">
      ${after && html`<a href=${store.link(bucket, { prefix })}>First page</a>`}
      ${listing.next && html`<a href=${store.link(bucket, { prefix, after: listing.next })}>Next page</a>`}</p>`}
  </section>`;
}
