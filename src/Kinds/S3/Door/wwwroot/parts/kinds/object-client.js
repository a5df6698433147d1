// A small S3 client. Each request travels through the console, which passes it to the keyspace as the page's user.
import { postAs } from "../keys/ask.js";

const PartBytes = 8 * 1024 * 1024;
const MaxParts = 10000;
const RangeBytes = 1024 * 1024; // The server returns no larger response.
const PageSize = 100;

const entities = { quot: '"', amp: "&", lt: "<", gt: ">", apos: "'" };
const unescaped = (xml) => xml?.replace(/&(#x|#)?(\w+);/g, (_, base, name) => (
  base ? String.fromCodePoint(parseInt(name, base === "#" ? 10 : 16)) : entities[name]));

// The page's security policy forbids DOMParser. Keys arrive URL-encoded.
const all = (xml, name) => xml.split(`<${name}>`).slice(1).map((rest) => rest.slice(0, rest.indexOf(`</${name}>`)));
const text = (xml, name) => unescaped(all(xml, name)[0]);
const decoded = (node, name) => decodeURIComponent(text(node, name).replaceAll("+", " "));

const foldersOf = (page) =>
  all(page, "CommonPrefixes").map((node) => ({ key: decoded(node, "Prefix"), isFolder: true }));

const objectOf = (node) => ({
  key: decoded(node, "Key"), size: text(node, "Size") && Number(text(node, "Size")), etag: text(node, "ETag"),
  modified: Date.parse(text(node, "LastModified")),
});

const versionsOf = (page) => [...page.matchAll(/<(Version|DeleteMarker)>(.*?)<\/\1>/gs)].map(([, name, node]) => ({
  ...objectOf(node), versionId: text(node, "VersionId"), isLatest: text(node, "IsLatest") === "true",
  isDeleted: name === "DeleteMarker",
}));

export function clientOf(keyspace) {
  const read = (request) => postAs("objects/read", { keyspace, ...request });
  const write = async (method, request, content = new Blob()) =>
    (await postAs("objects/write", { keyspace, method, ...request, length: content.size }, content)).json();
  const readXml = async (request) => (await read(request)).text();

  const readPage = (bucket, query) =>
    readXml({ bucket, query: { "encoding-type": "url", "max-keys": `${PageSize}`, ...query } });
  const about = (bucket, { key, versionId }, query) => ({ bucket, key, query: { versionId, ...query } });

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
      const position = token ? { "continuation-token": token } : {};
      const page = await readPage(bucket, { "list-type": "2", delimiter: "/", prefix, ...position });
      const rows = [...foldersOf(page), ...all(page, "Contents").map(objectOf)];
      return { rows, next: text(page, "NextContinuationToken") };
    },

    // The same with the keys whose current version is a delete marker. The next page begins with the next key.
    async listWithDeleted(bucket, prefix, after) {
      const page = await readPage(bucket, { versions: "", delimiter: "/", prefix, "key-marker": after });
      const rows = [...foldersOf(page), ...versionsOf(page).filter((row) => row.isLatest)];
      return { rows, next: text(page, "IsTruncated") === "true" && decoded(page, "NextKeyMarker") };
    },

    // A key comes before all others that begin with it.
    async versions(bucket, key, after) {
      const start = after && { "key-marker": key, "version-id-marker": after };
      const page = await readPage(bucket, { versions: "", prefix: key, ...start });
      const rows = versionsOf(page).filter((row) => row.key === key);
      return { rows, next: rows.length === PageSize && text(page, "IsTruncated") === "true" && rows.at(-1).versionId };
    },

    headers: async (bucket, object) => (await read({ ...about(bucket, object), method: "HEAD" })).json(),
    tags: async (bucket, object) => all(await readXml(about(bucket, object, { tagging: "" })), "Tag")
      .map((node) => [text(node, "Key"), text(node, "Value") ?? ""]),
    chunks: async (bucket, object) => (await read(about(bucket, object, { chunks: "" }))).json(),
    createBucket: (bucket) => write("PUT", { bucket }),
    remove: (bucket, key) => write("DELETE", { bucket, key }),

    upload: (bucket, key, file, progress) => (file.size > PartBytes
      ? uploadParts({ bucket, key }, file, progress)
      : write("PUT", { bucket, key, type: file.type }, file)),

    // The ETag makes sure that all ranges belong to the same object. The type keeps a browser from rendering the bytes.
    async download(bucket, object, progress, maxBytes = Infinity) {
      const size = Math.min(object.size, maxBytes);
      const ranges = [];
      for (let at = 0; at < size; at += RangeBytes) {
        const range = `bytes=${at}-${Math.min(size, at + RangeBytes) - 1}`;
        ranges.push(await (await read({ ...about(bucket, object), etag: object.etag, range })).blob());
        progress(Math.min(1, (at + RangeBytes) / size));
      }
      return new Blob(ranges, { type: "application/octet-stream" });
    },
  };
}
