// The access keys of a keyspace. A new key's secret exists only in this component, until the user dismisses it.
import { html, useState } from "../../view.js";
import { visible } from "../bytes.js";
import { clock } from "../format.js";
import { Problem } from "../forms.js";
import { Form, TextField } from "../keys/editor.js";
import { usePolled } from "../polling.js";
import { Table, useFirst } from "../table.js";

/** `list` is the response of users/list, which only an administrator gets. */
export function AccessKeys({ store, kind, title, list }) {
  const { users = [], enabled: hasLogin = true } = list ?? {};
  const call = (what, fields) => store.call(`access-keys/${what}`, { kind, ...fields });
  const { value, error } = usePolled(() => call("list"), [], store.reloads, true);
  const [rows, more] = useFirst(value?.keys ?? []);
  const [user, setUser] = useState(null); // Null while the form is closed.
  const [created, setCreated] = useState(null);
  const [doomed, setDoomed] = useState(null);
  const show = (key) => {
    setUser(null);
    setCreated(key);
    store.changed();
  };
  const status = (key) => (key.isActive ? "Active"
    : html`<span class="warn">Inactive: its user was deleted or has a new password</span>`);
  const button = ({ id }) => store.mayChange && html`<span class="actions">
    <button aria-label=${`Delete: ${id}`} onClick=${() => setDoomed(id)}>Delete</button></span>`;
  const confirm = ({ id }) => id === doomed && html`<${Form} label="Delete access key" action="Delete access key"
    send=${() => call("delete", { id })} done=${store.changed} cancel=${() => setDoomed(null)}>
    <p class="bad">Clients that use this key, and URLs that were signed with it, stop working.</p><//>`;
  return html`<section class="card key"><h2>${title} access keys</h2>
    <${Problem} error=${error} />
    ${value && (rows.length === 0 ? html`<p class="quiet">There are no access keys that you can see.</p>` : html`
      <${Table} label="Access keys" rows=${rows} keyOf=${(key) => key.id} opened=${confirm} columns=${[
        { title: "Access key ID", cell: (key) => html`<code>${key.id}</code>` },
        { title: "User", cell: (key) => visible(key.user) + (key.isOfCluster ? " (of the cluster)" : "") },
        { title: "Created", cell: (key) => clock(key.created) },
        { title: "Status", cell: status },
        { title: "Change", cell: button, isNumber: true },
      ]} />${more}`)}
    ${created ? html`<${Secret} of=${created} dismiss=${() => setCreated(null)} />`
      : value && store.mayChange && (user === null
        ? html`<p class="key-buttons"><button onClick=${() => setUser("")}>New access key</button></p>`
        : html`<${Form} label="New access key" action="Create access key" send=${() => call("create", { user })}
            done=${show} cancel=${() => setUser(null)}>
            <${TextField} label="Owner" placeholder=${`A user's name${hasLogin ? "; empty for yourself" : ""}`}
              required=${!hasLogin} list="owners" value=${user} set=${setUser} />
            <datalist id="owners">${users.map(({ name }) => html`<option key=${name} value=${name} />`)}</datalist>
            <p class="quiet">The key has the permissions of its owner.</p><//>`)}
  </section>`;
}

const Secret = ({ of, dismiss }) => html`
  <p class="warn" role="status">Copy the secret of ${visible(of.user)}'s new key now. It is never shown again.</p>
  <p class="value bytes secret">${`AWS_ACCESS_KEY_ID=${of.id}\nAWS_SECRET_ACCESS_KEY=${of.secret}`}</p>
  <p><button class="main" onClick=${dismiss}>I have copied it</button></p>`;
