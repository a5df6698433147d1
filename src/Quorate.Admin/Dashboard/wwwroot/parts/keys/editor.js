// Forms that write keys. A draft is what a field holds: { text, isHex }.
import { html, useState } from "../../view.js";
import { bytesOf, hexOf, textOf, visible } from "../bytes.js";
import { ask } from "./ask.js";
import { base64Of, bytesFrom } from "./base64.js";

export const typeNames = {
  string: "String", hash: "Hash", list: "List", set: "Set", zset: "Sorted set", stream: "Stream",
};
export const shownTypes = { ...typeNames, "ReJSON-RL": "JSON", "MBbloom--": "Bloom filter" };

/** Bytes that a field would hide or silently change, such as a carriage return, are edited as hex. */
export function draftOf(base64 = "", hasLines = true) {
  const bytes = bytesOf(base64);
  const text = textOf(bytes);
  const plain = hasLines ? text?.replace(/[\n\t]/g, "") : text;
  return text !== null && visible(plain) === plain ? { text, isHex: false } : { text: hexOf(bytes), isHex: true };
}

/** The draft's bytes in base64. Throws if it is not valid hex. */
export function encoded({ text, isHex }) {
  const bytes = isHex ? bytesFrom(`0x${text}`) : new TextEncoder().encode(text);
  if (bytes === null) throw new Error("Hex input needs two hex digits for each byte, for example 00 ff 1a.");
  return base64Of(bytes);
}

/** A field for any bytes, as UTF-8 text or as hex. */
export function BytesField({ label, draft, set, hasLines = false }) {
  const [note, setNote] = useState("");
  const convert = (event) => {
    try {
      const base64 = encoded(draft);
      const next = draft.isHex ? draftOf(base64, hasLines) : { text: hexOf(bytesOf(base64)), isHex: true };
      setNote(next.isHex === draft.isHex ? "These bytes are not printable text, so they stay in hex." : "");
      event.target.checked = next.isHex;
      set(next);
    } catch (error) {
      event.target.checked = true;
      setNote(error.message);
    }
  };
  const field = {
    class: "mono", "aria-label": label, spellcheck: false, autocapitalize: "none", value: draft.text,
    onInput: (event) => set({ ...draft, text: event.target.value }),
  };
  return html`<div class="field">
    <span class="quiet">${label}</span>
    <label><input type="checkbox" aria-label=${`${label} as hex`} checked=${draft.isHex} onChange=${convert} />
      Hex</label>
    ${hasLines ? html`<textarea rows="4" ...${field}></textarea>` : html`<input type="text" ...${field} />`}
    ${note && html`<p class="warn" role="status">${note}</p>`}
  </div>`;
}

export const TextField = ({ label, value, set, ...rest }) => html`
  <label>${label}<input type="text" value=${value} onInput=${(event) => set(event.target.value)} ...${rest} /></label>`;

/** Calls `send` on submit, then `done`. An error is shown, and the input stays. */
export function Form({ label, action = "Save", send, done, cancel, children }) {
  const [problem, setProblem] = useState("");
  const [isBusy, setBusy] = useState(false);
  const submit = async (event) => {
    event.preventDefault();
    setBusy(true);
    try {
      done(await send());
    } catch (error) {
      setProblem(error.message);
    }
    setBusy(false);
  };
  return html`<form class="editor" aria-label=${label} onSubmit=${submit}>
    ${children}
    ${problem && html`<p class="bad" role="alert">${visible(problem)}</p>`}
    <p><button class="main" disabled=${isBusy}>${action}</button>${" "}
      <button type="button" onClick=${cancel}>Cancel</button></p>
  </form>`;
}

const units = { ms: 1, s: 1e3, m: 6e4, h: 36e5, d: 864e5 };
const MaxTtl = 36500 * units.d; // The server's limit.

/** Milliseconds from "90", "90s", "15m", "1h30m" or "7d". */
function ttlOf(text) {
  let sum = 0;
  const duration = text.trim().replace(/^[\d.]+$/, "$&s");
  const rest = duration.replace(/(\d+(?:\.\d+)?)\s*(ms|s|m|h|d)\s*/g, (_, number, unit) => {
    sum += number * units[unit];
    return "";
  });
  const ttl = Math.round(sum);
  if (rest || ttl < 1) {
    throw new Error("The TTL must be a positive number of seconds, or a duration such as 15m, 1h30m or 7d.");
  }
  if (ttl > MaxTtl) throw new Error("The TTL must be at most 36500d (100 years).");
  return ttl;
}

const ttlHint = "Seconds, or 15m, 2h, 7d";

export function TtlEditor({ question, ttl, done, cancel }) {
  const [text, setText] = useState(ttl === undefined ? "" : String(Math.ceil(ttl / 1000)));
  const send = () => ask("edit", { ...question, action: "expire", ttl: ttlOf(text) });
  return html`<${Form} label="Set TTL" send=${send} done=${done} cancel=${cancel}>
    <${TextField} label="TTL" placeholder=${ttlHint} value=${text} set=${setText} /><//>`;
}

/** Edits the whole value `of`. The server refuses the change if the key no longer has that value. */
export function ValueEditor({ question, of, done, cancel }) {
  const [value, setValue] = useState(() => draftOf(of.value64));
  const send = () => (of.type
    ? ask("edit", { ...question, action: "update", type: of.type, digest: of.digest, value64: encoded(value) })
    : ask("put", { ...question, revision: of.revision, value64: encoded(value) }));
  return html`<${Form} label="Edit value" send=${send} done=${done} cancel=${cancel}>
    <${BytesField} label="Value" draft=${value} set=${setValue} hasLines /><//>`;
}

/** The fields of one element of a type, and a function that returns them as members of a request. */
export function useElement(type, element) {
  const [field, setField] = useState(draftOf());
  const [value, setValue] = useState(() => draftOf(element?.value64));
  const [score, setScore] = useState(element?.at ?? "0");
  const [id, setId] = useState("");
  const [head, setHead] = useState(false);
  const [pairs, setPairs] = useState([[draftOf(), draftOf()]]);
  if (type === "stream") {
    const set = (i, k) => (draft) => setPairs((all) => all.with(i, all[i].with(k, draft)));
    const read = () => ({
      at: id.trim() || undefined, fields: pairs.map(([name, text]) => ({ field64: encoded(name), value64: encoded(text) })),
    });
    return [html`
      <${TextField} label="Entry ID" placeholder="Generated if empty" value=${id} set=${setId} />
      ${pairs.map(([name, text], i) => html`<div key=${i} class="pair">
        <${BytesField} label=${`Field ${i + 1}`} draft=${name} set=${set(i, 0)} />
        <${BytesField} label=${`Value ${i + 1}`} draft=${text} set=${set(i, 1)} hasLines /></div>`)}
      <p class="key-buttons">
        <button type="button" onClick=${() => setPairs([...pairs, [draftOf(), draftOf()]])}>Add field</button>
        ${pairs.length > 1 && html`
          <button type="button" onClick=${() => setPairs(pairs.slice(0, -1))}>Remove last field</button>`}</p>`, read];
  }
  const isMember = type === "set" || type === "zset";
  const read = () => ({
    value64: encoded(value), ...(type === "hash" && !element && { field64: encoded(field) }),
    ...(type === "zset" && { score: score.trim() }), ...(head && { head }),
  });
  return [html`
    ${type === "hash" && !element && html`<${BytesField} label="Field" draft=${field} set=${setField} />`}
    <${BytesField} label=${isMember ? "Member" : "Value"} draft=${value} set=${setValue} hasLines />
    ${type === "zset" && html`<${TextField} label="Score" value=${score} set=${setScore} />`}
    ${type === "list" && !element && html`<label>Position
      <select aria-label="Position" onChange=${(event) => setHead(event.target.value === "head")}>
        <option value="tail">Tail (last)</option><option value="head">Head (first)</option></select></label>`}`, read];
}

/** Creates a key, unless it exists. `done` gets the key in base64. */
export function NewKey({ place, isEtcd, done, cancel }) {
  const [key, setKey] = useState(draftOf());
  const [chosen, setType] = useState("string");
  const [ttl, setTtl] = useState("");
  const type = isEtcd ? "string" : chosen;
  const [fields, read] = useElement(type);
  const send = async () => {
    const body = { ...place, key64: encoded(key), ...read() };
    if (!body.key64) throw new Error("The key must not be empty.");
    if (isEtcd) await ask("put", { ...body, revision: 0 });
    else await ask("edit", { ...body, action: "create", type, ttl: ttl.trim() ? ttlOf(ttl) : undefined });
    return body.key64;
  };
  return html`<${Form} label="New key" send=${send} done=${done} cancel=${cancel}>
    <h2>New key</h2>
    <${BytesField} label="Key" draft=${key} set=${setKey} />
    ${!isEtcd && html`<div class="pair">
      <label>Type<select aria-label="Type" value=${type} onChange=${(event) => setType(event.target.value)}>
        ${Object.entries(typeNames).map(([name, text]) => html`<option key=${name} value=${name}>${text}</option>`)}
      </select></label>
      <${TextField} label="TTL (optional)" placeholder=${ttlHint} value=${ttl} set=${setTtl} /></div>`}
    ${fields}<//>`;
}
