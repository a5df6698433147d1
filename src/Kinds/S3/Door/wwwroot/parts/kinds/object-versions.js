// The versions of one key, newest first. Nothing is shown for an object that was written without versioning.
import { html, useState } from "../../view.js";
import { clock, size } from "../format.js";
import { Problem } from "../forms.js";
import { usePolled } from "../polling.js";
import { Table } from "../table.js";

export function Versions({ store, bucket, object, shown, show }) {
  const [after, setAfter] = useState(undefined);
  const { value, error } = usePolled(() => store.client.versions(bucket, object.key, after), [after]);
  if (!value) return html`<${Problem} error=${error} />`;
  if (!after && value.rows.every((row) => row.versionId === "null")) return null;
  const isShown = (row) => (shown.versionId ? row.versionId === shown.versionId : row.isLatest);
  const button = (row) => !row.isDeleted && html`<span class="actions"><button aria-pressed=${String(isShown(row))}
    onClick=${() => show(row)}>Show</button></span>`;
  const state = (row) => [row.isLatest && "Current", row.isDeleted && "Delete marker"].filter(Boolean).join(", ");
  return html`
    <p><b>Versions</b></p>
    <${Table} label="Versions" rows=${value.rows} keyOf=${(row) => row.versionId}
      tone=${(row) => (isShown(row) && !row.isDeleted ? "chosen" : "")} columns=${[
        { title: "Version ID", cell: (row) => html`<code>${row.versionId}</code>` },
        { title: "State", cell: state },
        { title: "Size", cell: (row) => size(row.size), isNumber: true },
        { title: "Modified", cell: (row) => clock(row.modified) },
        { title: "Details", cell: button, isNumber: true },
      ]} />
    ${(after || value.next) && html`<p class="key-buttons">
      ${after && html`<button onClick=${() => setAfter(undefined)}>Newest versions</button>`}
      ${value.next && html`<button onClick=${() => setAfter(value.next)}>Older versions</button>`}</p>`}`;
}
