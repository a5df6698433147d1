// An opened key: its value or elements, its earlier versions, and the buttons that change it.
import { html, useEffect, useRef, useState } from "../../view.js";
import { announce } from "../announce.js";
import { Bytes, bytesOf, hexOf, textOf, visible } from "../bytes.js";
import { count, size, span } from "../format.js";
import { Sure } from "../maintenance.js";
import { Facts } from "../table.js";
import { MaxBytes, ask } from "./ask.js";
import { Difference } from "./difference.js";
import { TtlEditor, ValueEditor } from "./editor.js";
import { Elements } from "./elements.js";

const Few = 4096;
const Often = 1000; // ms

const isWhole = (key) => (key.type ? key.digest !== undefined : bytesOf(key.value64).length === key.bytes);

/** `seen` gets the key's new description after a change; `deleted` is called when the key is gone. */
export function Key({ place, row, mayChange, seen, deleted }) {
  const [shown, setShown] = useState(null);
  const [problem, setProblem] = useState("");
  const [most, setMost] = useState(Few);
  const [isHex, setHex] = useState(false);
  const [versions, setVersions] = useState(null);
  const [isWatched, setWatched] = useState(false);
  const [form, setForm] = useState(null); // "ttl", or the whole value as it was when its editor was opened.
  const last = useRef();
  const isEtcd = row.revision !== undefined;
  const question = { ...place, key64: row.key64 };
  const report = (work) => work.catch((error) => setProblem(error.message));

  const load = async () => {
    const next = await ask("show", { ...question, most });
    const isNew = last.current !== undefined && last.current !== (next.revision ?? next.value64);
    last.current = next.revision ?? next.value64;
    setShown(next);
    setProblem("");
    seen(next);
    if (isWatched && isNew) announce("The key has changed.");
    if (isEtcd && (versions ? isNew : isWatched)) setVersions(await ask("versions", { ...question, most }));
  };
  useEffect(() => {
    report(load());
  }, [most, place.revision]);
  useEffect(() => {
    if (!isWatched) return;
    const timer = setInterval(() => !document.hidden && report(load()), Often);
    return () => clearInterval(timer);
  }, [isWatched, most, versions]);

  // A collection disappears with its last element.
  const changed = () => {
    setForm(null);
    return report(load().catch((error) => (error.status === 404 ? deleted() : Promise.reject(error))));
  };
  const edit = async () => {
    const whole = await ask("show", { ...question, most: MaxBytes });
    if (!isWhole(whole)) throw new Error("The value is larger than 1 MiB, so it cannot be edited here.");
    setForm(whole);
  };
  const toggleVersions = async () => setVersions(versions ? null : await ask("versions", { ...question, most }));
  const persist = () => ask("edit", { ...question, action: "persist" }).then(changed);
  const remove = () => ask("delete", { ...question, revision: shown.revision }).then(deleted);
  const editor = { question, done: changed, cancel: () => setForm(null) };
  const isText = shown?.value64 !== undefined;
  const isEditable = mayChange && !place.revision;
  return html`<div class="key">
    ${problem && html`<p class="bad" role="alert">${visible(problem)}</p>`}
    ${shown && html`
      ${isText && html`<p class="value">${isHex
        ? html`<span class="bytes">${hexOf(bytesOf(shown.value64))}</span>`
        : html`<${Bytes} of=${shown.value64} most=${MaxBytes} isCut=${!isWhole(shown)} hasLines />`}</p>`}
      ${isText && !isWhole(shown) && html`
        <p class="quiet">Showing ${size(bytesOf(shown.value64).length)} of ${size(shown.bytes)}. ${most < MaxBytes
          ? html`<button onClick=${() => setMost(Math.min(MaxBytes, most * 16))}>Show more</button>`
          : "The console shows at most 1 MiB."}</p>`}
      ${shown.elements && html`<${Elements} key=${shown.type} first=${shown} question=${question}
        mayChange=${isEditable} changed=${changed} />`}
      ${!shown.elements && shown.notice && html`<p class="warn" role="status">${shown.notice}</p>`}
      <${Facts} of=${{
        ...Object.fromEntries(Object.entries(shown.facts ?? {}).map(([name, number]) => [name, count(number)])),
        "Modified at revision": count(shown.revision), "Created at revision": count(shown.created),
        Version: count(shown.version), Lease: shown.lease, TTL: span(shown.ttl) || (!isEtcd && "No expiry"),
      }} />
      <p class="key-buttons">
        <button onClick=${changed}>Reload</button>
        ${isText && html`<button aria-pressed=${String(isHex)} onClick=${() => setHex(!isHex)}>Hex</button>`}
        ${isEtcd && html`
          <button aria-pressed=${String(!!versions)} onClick=${() => report(toggleVersions())}>History</button>`}
        ${isEditable && html`
          ${isText && html`<button onClick=${() => report(edit())}>Edit value</button>`}
          ${!isEtcd && html`<button onClick=${() => setForm("ttl")}>Set TTL</button>`}
          ${!isEtcd && shown.ttl !== undefined && html`<button onClick=${() => report(persist())}>Remove TTL</button>`}
          <${Sure} text="Delete key" sure="Delete permanently" run=${() => report(remove())} />`}
        <label><input type="checkbox" checked=${isWatched} onChange=${(event) => setWatched(event.target.checked)} />
          ${" "}Auto-refresh</label>
      </p>
      ${form === "ttl" ? html`<${TtlEditor} ttl=${shown.ttl} ...${editor} />`
        : form && html`<${ValueEditor} key=${form.digest ?? form.revision} of=${form} ...${editor} />`}`}
    ${versions && html`<${Versions} of=${versions} />`}
  </div>`;
}

function Versions({ of }) {
  const texts = of.versions.map((version) => textOf(bytesOf(version.value64), !isWhole(version)));
  return html`<ol class="versions">${of.versions.map((version, i) => html`<li key=${version.revision}>
    <span class="quiet">Revision ${count(version.revision)}, ${size(version.bytes)}</span>
    ${texts[i] !== null && typeof texts[i + 1] === "string"
      ? html`<${Difference} from=${texts[i + 1]} to=${texts[i]} />`
      : html`<p><${Bytes} of=${version.value64} hasLines isCut=${texts[i] !== null && !isWhole(version)} /></p>`}
  </li>`)}</ol>
  ${of.compacted && html`<p class="quiet">Earlier versions were compacted.</p>`}
  ${of.next && html`<p class="quiet">Earlier versions are not shown.</p>`}`;
}
