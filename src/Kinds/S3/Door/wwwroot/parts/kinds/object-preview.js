// The preview of an object. Its bytes must never become a document or a script, so its name and Content-Type are
// ignored: bytes with the signature of a raster image go into an img, and all others are shown as text or hex.
import { html, useState } from "../../view.js";
import { size } from "../format.js";
import { Problem } from "../forms.js";
import { base64Of } from "../keys/base64.js";
import { Field } from "../payload.js";
import { usePolled } from "../polling.js";

const TextBytes = 64_000;
const ImageBytes = 5_000_000;

// SVG is not among them, because it can hold script.
const signatures = { png: /^\x89PNG\r\n/, jpeg: /^\xff\xd8\xff/, gif: /^GIF8[79]a/, webp: /^RIFF.{4}WEBP/s };

async function load(client, bucket, object) {
  const first = async (count) =>
    new Uint8Array(await (await client.download(bucket, object, () => {}, count)).arrayBuffer());
  const bytes = await first(TextBytes);
  const start = String.fromCharCode(...bytes.subarray(0, 12));
  const format = Object.keys(signatures).find((name) => signatures[name].test(start));
  const shown = { content64: base64Of(bytes), contentBytes: object.size };
  if (!format || object.size > ImageBytes) return { ...shown, isTooLarge: Boolean(format) };
  const whole = bytes.length < object.size ? await first(ImageBytes) : bytes;
  return { ...shown, image: `data:image/${format};base64,${base64Of(whole)}` };
}

export function Preview({ client, bucket, object }) {
  const [isBroken, setBroken] = useState(false);
  const { value, error } = usePolled(() => load(client, bucket, object), [], 0, true);
  if (!value) return error ? html`<${Problem} error=${error} />` : html`<p class="quiet">Loading the preview…</p>`;
  if (value.isTooLarge) return html`<p class="quiet">Only images of up to ${size(ImageBytes)} have a preview.</p>`;
  return value.image && !isBroken
    ? html`<p><b>Preview</b></p>
      <img class="preview" src=${value.image} alt="The object" onError=${() => setBroken(true)} />`
    : html`<${Field} label="Preview" whose="object" of=${value} field="content" />`;
}
