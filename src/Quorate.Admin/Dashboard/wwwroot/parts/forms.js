// Small parts of the pages that change data. `Form` and `TextField` are in keys/editor.js.
//   html`<${Choice} label="Type" value=${type} set=${setType} options=${{ S: "String", N: "Number" }} />`
//   html`<${KeyspaceChoice} page="tables" names=${keyspaces} value=${keyspace} />`     nothing if there is only one
//   html`<${Problem} error=${error} />`                                                nothing without an error
import { html } from "../view.js";
import { link } from "../route.js";
import { visible } from "./bytes.js";

export const Choice = ({ label, value, set, options }) => html`
  <label>${label}<select aria-label=${label} value=${value} onChange=${(event) => set(event.target.value)}>
    ${Object.entries(options).map(([one, title]) => html`<option key=${one} value=${one}>${title}</option>`)}
  </select></label>`;

export const KeyspaceChoice = ({ page, names, value }) => names.length > 1 && html`
  <select aria-label="Keyspace" value=${value}
    onChange=${(event) => (location.hash = link(page, [event.target.value]))}>
    ${names.map((name) => html`<option key=${name} value=${name}>${name}</option>`)}</select>`;

export const Problem = ({ error }) => error && html`<p class="bad" role="alert">${visible(error.message)}</p>`;
