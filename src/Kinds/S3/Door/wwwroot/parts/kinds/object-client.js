// A small S3 client. Each request travels through the dashboard, which passes it to the keyspace as the page's user.
import { postAs } from "../keys/ask.js";

const PartBytes = 8 * 1024 * 1024;
const MaxParts = 10000;
const RangeBytes = 1024 * 1024; // The server returns no larger response.
const PageSize = 100;

// The page's security policy forbids DOMParser. Keys arrive URL-encoded, so only the quotes of an ETag are escaped.
const all = (xml, name) => xml.split(`<${name}>`).slice(1).map((rest) => rest.slice(0, rest.indexOf(`</${name}>`)));
const text = (xml, name) => all(xml, name)[0]?.replaceAll(/&quot;|&#34;/g, '"');
const decoded = (node, name) => decodeURIComponent(text(node, name).replaceAll("+", " "));

export function clientOf(keyspace) {
  const read = (request) => postAs("objects/read", { keyspace, ...request });
  const write = async (method, request, content = new Blob()) =>
    (await postAs("objects/write", { keyspace, method, ...request, length: content.size }, content)).json();
  const readXml = async (request) => (await read(request)).text();

  async function uploadParts(object, file, progress) {
    const begun = await write("POST", { ...object, query: { uploads: "" }, type: file.type });
    const uploadId = text(begun.xml, "UploadId");
    const step = Math.max(PartBytes, Math.ceil(file.size / MaxParts));
    try {
      let parts = "";
      for (let at = 0; at < file.size; at += step) {
        const partNumber = String(at / step + 1);
        const { etag } = await write("PUT", { ...object, query: { partNumber, uploadId } }, file.slice(at, at + step));
        parts += `<Part><PartNumber>${partNumber}</PartNumber><ETag>${etag}</ETag></Part>`;
        progress(Math.min(1, (at + step) / file.size));
      }
      const list = new Blob([`<CompleteMultipartUpload>${parts}</CompleteMultipartUpload>`]);
      await write("POST", { ...object, query: { uploadId } }, list);
    } catch (error) {
      await write("DELETE", { ...object, query: { uploadId } }).catch(() => {}); // The first error matters more.
      throw error;
    }
  }

  return {
    buckets: async () => all(await readXml({}), "Bucket")
      .map((node) => ({ name: text(node, "Name"), created: Date.parse(text(node, "CreationDate")) })),

    async list(bucket, prefix, token) {
      const query = { "list-type": "2", "encoding-type": "url", "max-keys": `${PageSize}`, delimiter: "/", prefix };
      const page = await readXml({ bucket, query: { ...query, "continuation-token": token } });
      const folders = all(page, "CommonPrefixes").map((node) => ({ key: decoded(node, "Prefix"), isFolder: true }));
      const objects = all(page, "Contents").map((node) => ({
        key: decoded(node, "Key"), size: Number(text(node, "Size")), etag: text(node, "ETag"),
        modified: Date.parse(text(node, "LastModified")),
      }));
      return { rows: [...folders, ...objects], next: text(page, "NextContinuationToken") };
    },

    chunks: async (bucket, key) => (await read({ bucket, key, query: { chunks: "" } })).json(),
    createBucket: (bucket) => write("PUT", { bucket }),
    remove: (bucket, key) => write("DELETE", { bucket, key }),

    upload: (bucket, key, file, progress) => (file.size > PartBytes
      ? uploadParts({ bucket, key }, file, progress)
      : write("PUT", { bucket, key, type: file.type }, file)),

    // The ETag makes sure that all ranges belong to the same object.
    async download(bucket, { key, size, etag }, progress) {
      const ranges = [];
      for (let at = 0; at < size; at += RangeBytes) {
        ranges.push(await (await read({ bucket, key, etag, range: `bytes=${at}-${at + RangeBytes - 1}` })).blob());
        progress(Math.min(1, (at + RangeBytes) / size));
      }
      return new Blob(ranges, { type: "application/octet-stream" });
    },
  };
}
