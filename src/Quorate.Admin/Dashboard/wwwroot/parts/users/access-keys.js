// The access keys of a keyspace. A new key's secret exists only in this component, until the user dismisses it.
import { html, useState } from "../../view.js";
import { visible } from "../bytes.js";
import { clock } from "../format.js";
import { Choice, Problem } from "../forms.js";
import { Form, TextField } from "../keys/editor.js";
import { usePolled } from "../polling.js";
import { Table, useFirst } from "../table.js";

const lifetimes = {
  "": "Never", 3600: "In an hour", 86400: "In a day", 2592000: "In 30 days", 7776000: "In 90 days",
  31536000: "In a year",
};
const date = new Intl.DateTimeFormat("en-GB", { dateStyle: "medium", timeStyle: "short" });

/** `list` is the response of users/list, which only an administrator gets. */
export function AccessKeys({ store, kind, title, list }) {
  const { users = [], enabled: hasLogin = true } = list ?? {};
  const call = (what, fields) => store.call(`access-keys/${what}`, { kind, ...fields });
  const { value, error } = usePolled(() => call("list"), [], store.reloads, true);
  const [rows, more] = useFirst(value?.keys ?? []);
  const [user, setUser] = useState(null); // Null while the form is closed.
  const [created, setCreated] = useState(null);
  const [open, setOpen] = useState(null); // { id, form }
  const [expiresIn, setExpiresIn] = useState("");
  const lifetime = html`<${Choice} label="Expires" value=${expiresIn} set=${setExpiresIn} options=${lifetimes} />`;
  const show = (key) => {
    setUser(null);
    setCreated(key);
    store.changed();
  };
  const status = (key) => (key.isActive ? "Active"
    : html`<span class="warn">${key.hasExpired ? "Expired" : "Inactive: its user is gone or has no rights"}</span>`);
  const button = ({ id }) => store.mayChange && html`<span class="actions">${["Expiry", "Delete"].map((form) => html`
    <button key=${form} aria-label=${`${form}: ${id}`} onClick=${() => setOpen({ id, form })}>${form}</button>`)}
  </span>`;
  const cancel = () => setOpen(null);
  const done = (answer) => {
    cancel();
    store.changed(answer);
  };
  const confirm = ({ id }) => id === open?.id && (open.form === "Expiry"
    ? html`<${Form} label="Set expiry" action="Set expiry" send=${() => call("expire", { id, expiresIn })}
      done=${done} cancel=${cancel}>${lifetime}<//>`
    : html`<${Form} label="Delete access key" action="Delete access key" send=${() => call("delete", { id })}
      done=${done} cancel=${cancel}>
      <p class="bad">Clients that use this key, and URLs that were signed with it, stop working.</p><//>`);
  return html`<section class="card key"><h2>${title} access keys</h2>
    <${Problem} error=${error} />
    ${value && (rows.length === 0 ? html`<p class="quiet">There are no access keys that you can see.</p>` : html`
      <${Table} label="Access keys" rows=${rows} keyOf=${(key) => key.id} opened=${confirm} columns=${[
        { title: "Access key ID", cell: (key) => html`<code>${key.id}</code>` },
        { title: "User", cell: (key) => visible(key.user) + (key.isOfCluster ? " (of the cluster)" : "") },
        { title: "Created", cell: (key) => clock(key.created) },
        { title: "Expires", cell: (key) => (key.expires ? date.format(key.expires) : "Never") },
        { title: "Keyspaces", cell: (key) => (key.worksEverywhere ? "All" : "This one") },
        { title: "Status", cell: status },
        { title: "Change", cell: button, isNumber: true },
      ]} />${more}`)}
    ${created ? html`<${Secret} of=${created} dismiss=${() => setCreated(null)} />`
      : value && store.mayChange && (user === null
        ? html`<p class="key-buttons"><button onClick=${() => setUser("")}>New access key</button></p>`
        : html`<${Form} label="New access key" action="Create access key"
            send=${() => call("create", { user, expiresIn })} done=${show} cancel=${() => setUser(null)}>
            <${TextField} label="Owner" placeholder=${`A user's name${hasLogin ? "; empty for yourself" : ""}`}
              required=${!hasLogin} list="owners" value=${user} set=${setUser} />
            <datalist id="owners">${users.map(({ name }) => html`<option key=${name} value=${name} />`)}</datalist>
            ${lifetime}<p class="quiet">The key has the permissions of its owner.</p><//>`)}
  </section>`;
}

const Secret = ({ of, dismiss }) => html`
  <p class="warn" role="status">Copy the secret of ${visible(of.user)}'s new key now. It is never shown again.</p>
  <p class="value bytes secret">${`AWS_ACCESS_KEY_ID=${of.id}\nAWS_SECRET_ACCESS_KEY=${of.secret}`}</p>
  <p><button class="main" onClick=${dismiss}>I have copied it</button></p>`;
