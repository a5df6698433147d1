// A field of a message. The server sends its first bytes as `value64`, and its whole length as `valueBytes`.
//   html`<${Preview} of=${message} field="value" />`                  its beginning, for a cell of a table
//   html`<${Content} of=${message} field="value" />`                  all that was sent
//   html`<${Field} label="Value" of=${message} field="value" />`      the same, as JSON, text or hex
import { html, useMemo, useState } from "../view.js";
import { Bytes, bytesOf, hexOf, textOf, visible } from "./bytes.js";
import { size } from "./format.js";

const PreviewBytes = 60;
const MaxIndent = 32;

export const isCut = (of, field) =>
  of[`${field}64`] !== undefined && bytesOf(of[`${field}64`]).length < of[`${field}Bytes`];

export function Preview({ of, field }) {
  const base64 = of[`${field}64`];
  if (base64 === undefined) return html`<span class="quiet">null</span>`;
  const first = base64.slice(0, (PreviewBytes / 3) * 4);
  const shown = textOf(bytesOf(first), true) === null ? first.slice(0, 28) : first; // Hex takes three times the room.
  const isLonger = shown.length < base64.length;
  return html`<${Bytes} of=${shown} isCut=${isLonger} />${isLonger && "…"}`;
}

export const Content = ({ of, field }) => (of[`${field}64`] === undefined ? html`<span class="quiet">null</span>`
  : html`<${Bytes} of=${of[`${field}64`]} most=${Infinity} isCut=${isCut(of, field)} />${isCut(of, field) && "…"}`);

export function Field({ label, of, field, whose = "message" }) {
  const [chosen, choose] = useState(null);
  const base64 = of[`${field}64`];
  const views = useMemo(() => base64 !== undefined && viewsOf(base64, isCut(of, field)), [base64]);
  if (!views) return html`<p><b>${label}</b> <span class="quiet">null</span></p>`;
  const view = views.find((one) => one.name === chosen) ?? views[0];
  return html`
    <p class="key-buttons"><b>${label}</b>
      <span class="actions">${views.map(({ name }) => html`<button key=${name} aria-label=${`${label} as ${name}`}
        aria-pressed=${String(name === view.name)} onClick=${() => choose(name)}>${name}</button>`)}</span>
      <span class="quiet">${view.cutAt && `The first ${size(view.cutAt)} of `}${size(of[`${field}Bytes`])}</span></p>
    <p class="value" tabindex="0" role="group" aria-label=${`${label} of the ${whose}`}>${view.content()}</p>`;
}

// The ways to show some bytes, the best first. Each is computed once, when it is first shown.
function viewsOf(base64, isPartial) {
  const bytes = bytesOf(base64);
  const text = textOf(bytes, isPartial);
  const view = (name, compute) => {
    let content;
    return { name, cutAt: isPartial && bytes.length, content: () => (content ??= compute()) };
  };
  return [
    text !== null && isJson(text) && view("JSON", () => html`<span class="bytes">${indented(text)}</span>`),
    text !== null && view("Text", () => html`<${Bytes} of=${base64} most=${Infinity} isCut=${isPartial} hasLines />`),
    text === null && isLegacyText(bytes) && view("Windows-1252", () => html`<span class="bytes">${
      new TextDecoder("windows-1252").decode(bytes).split(/\r?\n/).map(visible).join("\n")}</span>`),
    view("Hex", () => html`<span class="bytes">${hexDump(bytes)}</span>`),
  ].filter(Boolean);
}

// Mostly ASCII, and no control characters but tabs and line breaks.
const isLegacyText = (bytes) => bytes.every((byte) => byte >= 32 || [9, 10, 13].includes(byte))
  && bytes.filter((byte) => byte > 127).length < bytes.length / 4;

function isJson(text) {
  try {
    return JSON.parse(text) instanceof Object;
  } catch {
    return false;
  }
}

// This works on the tokens, because JSON.stringify would round large numbers and drop repeated names.
function indented(json) {
  let depth = 0;
  const line = () => `\n${"  ".repeat(Math.min(depth, MaxIndent))}`;
  return json.replace(/"[^"\\]*(?:\\.[^"\\]*)*"|\{\s*\}|\[\s*\]|[{}[\],:]|\s+/g, (token) => {
    if (token[0] === '"') return visible(token);
    if (token === "{" || token === "[") return depth++, token + line();
    if (token === "}" || token === "]") return depth--, line() + token;
    return token === "," ? token + line() : token === ":" ? ": " : token.replace(/\s/g, "");
  });
}

function hexDump(bytes) {
  const lines = [];
  for (let at = 0; at < bytes.length; at += 16) {
    const row = bytes.subarray(at, at + 16);
    const text = Array.from(row, (byte) => (byte >= 32 && byte < 127 ? String.fromCharCode(byte) : ".")).join("");
    lines.push(`${at.toString(16).padStart(6, "0")}  ${hexOf(row).padEnd(47)}  ${text}`);
  }
  return lines.join("\n");
}
