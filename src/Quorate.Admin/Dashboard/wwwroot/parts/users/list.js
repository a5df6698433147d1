// The users of a keyspace, and the forms that change them.
import { html, useState } from "../../view.js";
import { visible } from "../bytes.js";
import { count } from "../format.js";
import { Choice } from "../forms.js";
import { Form, TextField } from "../keys/editor.js";
import { Table } from "../table.js";

const forms = { Password: NewPassword, "End rotation": Retire, Roles, Delete };

export function UserList({ store, list }) {
  const [open, setOpen] = useState(null); // { user, form }, without a user for a new one
  const flag = store.keyspace === "default" ? "" : ` --keyspace ${store.keyspace}`;
  const cancel = () => setOpen(null);
  const done = (answer) => {
    cancel();
    store.changed(answer);
  };
  const buttons = ({ name }) => store.mayChange && html`<span class="actions">${Object.keys(forms).map((form) => html`
    <button key=${form} aria-label=${`${form}: ${name}`} onClick=${() => setOpen({ user: name, form })}
      >${form}</button>`)}</span>`;
  const common = { store, roles: list.roles, flag, done, cancel };
  return html`
    ${!list.enabled && html`<p class="warn">Authentication is disabled, so clients need no login. To enable it in
      ${" "}all keyspaces, create a user root with the role root in the keyspace default, and run${" "}
      <code>quorate auth lock</code>.</p>`}
    ${list.users.length === 0 ? html`<p class="quiet">There are no users.</p>` : html`
      <${Table} label="Users" rows=${list.users} keyOf=${(user) => user.name} columns=${[
        { title: "User", cell: (user) => visible(user.name) },
        { title: "Roles", cell: (user) => visible(user.roles.join(", ")) || html`<span class="quiet">None</span>` },
        { title: "Change", cell: buttons, isNumber: true },
      ]} opened=${(user) => open?.user === user.name && html`<${forms[open.form]} user=${user} ...${common} />`} />`}
    ${list.matching > list.users.length && html`<p class="quiet">
      These are ${count(list.users.length)} of ${count(list.matching)} users. Search by name to find the others.</p>`}
    ${store.mayChange && (open && !open.user ? html`<${NewUser} ...${common} />`
      : html`<p class="key-buttons"><button onClick=${() => setOpen({})}>New user</button></p>`)}`;
}

// Returns the fields for a new password, and a function that returns it.
function usePassword() {
  const [first, setFirst] = useState("");
  const [second, setSecond] = useState("");
  const secret = { type: "password", autocomplete: "new-password", required: true };
  const read = () => {
    if (first !== second) throw new Error("The two passwords differ.");
    return first;
  };
  return [html`<div class="pair">
    <${TextField} label="New password" value=${first} set=${setFirst} ...${secret} />
    <${TextField} label="Repeat the password" value=${second} set=${setSecond} ...${secret} /></div>`, read];
}

function NewUser({ store, done, cancel }) {
  const [user, setUser] = useState("");
  const [fields, password] = usePassword();
  const send = () => store.call("users/create", { user, password: password() });
  return html`<${Form} label="New user" action="Create user" send=${send} done=${done} cancel=${cancel}>
    <${TextField} label="Name" value=${user} set=${setUser} autocomplete="off" autocapitalize="none" required />
    ${fields}<//>`;
}

const keepTimes = {
  "": "Not at all", 3600: "For an hour", 86400: "For a day", 604800: "For a week", "until-retired": "Until retired",
};

// Without a user, a form is about the user who has logged in, and asks for the current password.
function useCurrent(user) {
  const [current, setCurrent] = useState("");
  return user ? [null, { user: user.name }] : [html`<${TextField} label="Current password" type="password"
    autocomplete="current-password" required value=${current} set=${setCurrent} />`, { current }];
}

function NewPassword({ store, user, done, cancel }) {
  const [proof, whose] = useCurrent(user);
  const [fields, password] = usePassword();
  const [keepOld, setKeepOld] = useState("");
  const send = () => store.call("users/password", { ...whose, password: password(), keepOld });
  return html`<${Form} label="Change password" action="Change password" send=${send} done=${done} cancel=${cancel}>
    ${proof}${fields}<${Choice} label="Keep the old one" value=${keepOld} set=${setKeepOld} options=${keepTimes} />
    <p class="warn">Sessions end with the password that opened them. Access keys stay valid.</p><//>`;
}

function Retire({ store, user, done, cancel }) {
  const [proof, whose] = useCurrent(user);
  const send = () => store.call("users/retire-password", whose);
  return html`<${Form} label="Retire password" action="Retire password" send=${send} done=${done} cancel=${cancel}>
    ${proof}<p class="warn">The old password of a rotation stops working, and its sessions end.</p><//>`;
}

/** The forms for a user who may change only its own password. */
export function OwnPassword({ store }) {
  const [open, setOpen] = useState(null);
  const done = (answer) => {
    setOpen(null);
    store.changed(answer);
  };
  return html`<section class="card key"><h2>Your password</h2>
    ${open ? html`<${forms[open]} store=${store} done=${done} cancel=${() => setOpen(null)} />` : html`
      <p class="key-buttons">${["Password", "End rotation"].map((form) => html`
        <button key=${form} onClick=${() => setOpen(form)}>${form === "Password" ? "Change" : form}</button>`)}</p>`}
  </section>`;
}

function Roles({ store, user, roles, flag, done, cancel }) {
  const [chosen, setRole] = useState(null);
  const role = chosen ?? roles[0];
  const has = (one) => user.roles.includes(one);
  const options = Object.fromEntries(roles.map((one) => [one, visible(one) + (has(one) ? " (granted)" : "")]));
  const send = () => store.call(has(role) ? "users/revoke-role" : "users/grant-role", { user: user.name, role });
  return html`<${Form} label="Change roles" action=${has(role) ? "Revoke role" : "Grant role"} send=${send}
    done=${done} cancel=${cancel}>
    <${Choice} label="Role" value=${role} set=${setRole} options=${options} />
    <p class="quiet">The role root may do everything. To define another one, run${" "}
      <code>quorate role create NAME${flag}</code> and grant it permissions.</p><//>`;
}

function Delete({ store, user, done, cancel }) {
  const send = () => store.call("users/delete", { user: user.name });
  return html`<${Form} label="Delete user" action="Delete user" send=${send} done=${done} cancel=${cancel}>
    <p class="bad">This deletes the user ${visible(user.name)}, whose access keys stop working.</p><//>`;
}
