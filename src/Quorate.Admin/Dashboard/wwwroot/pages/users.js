// The users and access keys of a keyspace: #/users/s3?find=ali. Each request logs in, so nothing is polled.
import { html, useState } from "../view.js";
import { kindPages } from "../kinds.js";
import { narrow } from "../route.js";
import { visible } from "../parts/bytes.js";
import { KeyspaceChoice, Problem } from "../parts/forms.js";
import { askAs } from "../parts/keys/ask.js";
import { Login } from "../parts/keys/login.js";
import { usePolled } from "../parts/polling.js";
import { AccessKeys } from "../parts/users/access-keys.js";
import { OwnPassword, UserList } from "../parts/users/list.js";

// The page of a kind says whether its keyspaces have etcd's users, and gives the title of their access keys, if any.
const usersOf = (kind) => (kind === "etcd" ? { kind } : kindPages.find((page) => page.users?.kind === kind)?.users);

export function Users({ state, route }) {
  const kinds = new Map(Object.values(state.groups ?? {}).filter((shard) => usersOf(shard.kind))
    .map((shard) => [shard.keyspace, shard.kind]));
  const [keyspace = "default"] = route.rest;
  const users = keyspace === "default" ? { kind: "etcd", accessKeys: "AWS" } : usersOf(kinds.get(keyspace));
  return html`
    <div class="head"><h1>Users</h1>
      <${KeyspaceChoice} page="users" names=${[...new Set(["default", ...kinds.keys()])]} value=${keyspace} /></div>
    <${OfKeyspace} key=${keyspace} keyspace=${keyspace} ...${users}
      find=${route.query.find ?? ""} can=${state.can} />`;
}

function OfKeyspace({ keyspace, kind, accessKeys, find, can }) {
  const [reloads, setReloads] = useState(0);
  const [notice, setNotice] = useState("");
  const call = (path, fields) => askAs(path, { keyspace, ...fields });
  const { value, error } = usePolled(() => call("users/list", { find }), [find], reloads, true);
  const changed = (answer) => {
    setNotice(answer?.done ?? "");
    setReloads((before) => before + 1);
  };
  const store = { keyspace, call, changed, reloads, mayChange: can?.actions };
  const search = (event) => {
    event.preventDefault();
    narrow({ find: event.target.elements.find.value });
  };
  return html`
    ${can?.why && html`<p class="quiet">${can.why}</p>`}
    ${notice && html`<p class="good" role="status">${visible(notice)}</p>`}
    <section class="card key"><h2>${keyspace === "default" ? "Users of the cluster" : `Users of ${keyspace}`}</h2>
      ${(find || value?.matching > value?.users.length) && html`<form class="key-buttons" onSubmit=${search}>
        <input type="search" name="find" aria-label="Name contains" placeholder="Name contains" defaultValue=${find} />
        <button>Search</button></form>`}
      <${Problem} error=${error} />
      ${error?.login && html`<${Login} keyspace=${keyspace} done=${changed} />`}
      ${value && html`<${UserList} store=${store} list=${value} />`}</section>
    ${accessKeys && !error?.login && html`
      <${AccessKeys} store=${store} kind=${kind} title=${accessKeys} list=${value} />`}
    ${keyspace === "default" && error && !error.login && html`<${OwnPassword} store=${store} />`}`;
}
