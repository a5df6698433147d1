// The form that searches a table, and its request. Users' names and values travel only as placeholders.
import { html, useLayoutEffect, useState } from "../../view.js";
import { visible } from "../bytes.js";
import { TextField } from "../keys/editor.js";

const PageItems = 50;

const sortTests = ["=", "<", "<=", ">", ">=", "between", "begins_with"];
const filterTests = [...sortTests, "<>", "contains", "attribute_exists", "attribute_not_exists"];
const types = { S: "string", N: "number", B: "base64", BOOL: "true or false" };

export const indexesOf = (table) => [...table.GlobalSecondaryIndexes ?? [], ...table.LocalSecondaryIndexes ?? []];

/**
 * Returns the `name` and `type` of each attribute of the key of an index, or else of the table. The `field` of the form
 * that holds its value is "partition" or "sort", followed by a `number` from the second attribute on.
 */
export function keysOf(table, index) {
  const schema = (indexesOf(table).find((one) => one.IndexName === index) ?? table).KeySchema;
  return schema.map(({ AttributeName: name, KeyType }, i) => {
    const number = i - schema.findIndex((one) => one.KeyType === KeyType) + 1;
    const isSort = KeyType === "RANGE";
    const type = table.AttributeDefinitions.find((one) => one.AttributeName === name).AttributeType;
    return { name, type, isSort, number, field: `${isSort ? "sort" : "partition"}${number > 1 ? number : ""}` };
  });
}

// A sort attribute can have a condition only if all attributes before it must equal a value.
function usableKeys(table, search) {
  const keys = keysOf(table, search.index);
  const isFixed = ({ field }) => search[field] && (search[`${field}Test`] ?? "=") === "=";
  return keys.filter((key, i) => !key.isSort || keys.slice(0, i).every(isFixed));
}

const invalid = (message) => Object.assign(new Error(message), { status: 400 });

function valueOf(type, text = "") {
  if (type !== "BOOL") return { [type]: text };
  if (text !== "true" && text !== "false") throw invalid("The filter value must be true or false.");
  return { BOOL: text === "true" };
}

function startOf(after) {
  try {
    return after && JSON.parse(after);
  } catch {
    throw invalid("The address names an invalid page. Run the search again.");
  }
}

/** Returns the operation and its parameters: a Query if the search has a partition key, and otherwise a Scan. */
export function requestOf(table, search) {
  const request = {
    TableName: table.TableName, IndexName: search.index, Limit: PageItems, ExclusiveStartKey: startOf(search.after),
  };
  const condition = (field, { name, type }) => {
    const test = search[`${field}Test`] ?? "=";
    const value = (id) => {
      (request.ExpressionAttributeValues ??= {})[`:${id}`] = valueOf(type, search[id]);
      return `:${id}`;
    };
    if (!filterTests.includes(test)) throw invalid("The address names an unknown condition.");
    (request.ExpressionAttributeNames ??= {})[`#${field}`] = name;
    if (test === "between") return `#${field} BETWEEN ${value(field)} AND ${value(`${field}End`)}`;
    if (test.endsWith("exists")) return `${test}(#${field})`;
    return /\w/.test(test) ? `${test}(#${field}, ${value(field)})` : `#${field} ${test} ${value(field)}`;
  };
  if (search.attribute) {
    request.FilterExpression = condition("filter", { name: search.attribute, type: search.type ?? "S" });
  }
  if (!search.partition) return ["Scan", request];
  const keys = usableKeys(table, search);
  const missing = keys.find((key) => !key.isSort && !search[key.field]);
  if (missing) throw invalid(`Enter a value for ${missing.name}. A query needs the whole partition key.`);
  request.KeyConditionExpression =
    keys.filter((key) => search[key.field]).map((key) => condition(key.field, key)).join(" AND ");
  request.ScanIndexForward = !search.descending;
  return ["Query", request];
}

export function Search({ table, search, run }) {
  const [fields, setFields] = useState(search);
  useLayoutEffect(() => setFields(search), [JSON.stringify(search)]);
  const set = (name, value) => setFields((old) => ({ ...(name !== "index" && old), [name]: value }));
  const text = (name, label, placeholder) => html`<${TextField} key=${name} label=${label} value=${fields[name] ?? ""}
    set=${(value) => set(name, value)} placeholder=${placeholder} />`;
  const choice = (name, label, values, titleOf = String) => html`<label key=${name}>${label}
    <select value=${fields[name] ?? values[0]} onChange=${(event) => set(name, event.target.value)}>
      ${values.map((value) => html`<option key=${value} value=${value}>${titleOf(value)}</option>`)}</select></label>`;
  const condition = (name, title, tests, hint) => [
    choice(`${name}Test`, `${title} condition`, tests),
    !fields[`${name}Test`]?.endsWith("exists") && text(name, `${title} value`, hint),
    fields[`${name}Test`] === "between" && text(`${name}End`, `${title} upper bound`, hint),
  ];
  const keys = usableKeys(table, fields);
  const keyFields = ({ name, type, isSort, number, field }) => {
    const title = `${isSort ? "Sort" : "Partition"} key${number > 1 ? ` ${number}` : ""}`;
    const hint = `${visible(name)} (${types[type]})`;
    return isSort ? condition(field, title, sortTests, hint) : text(field, title, hint);
  };
  const indexes = indexesOf(table).map((index) => index.IndexName);
  const hasOrder = keys.some((key) => key.isSort);
  const submit = (event) => {
    event.preventDefault();
    run(fields);
  };
  return html`<form class="editor search" aria-label="Search" onSubmit=${submit}>
    <div class="pair">
      ${indexes.length > 0 && choice("index", "Index", ["", ...indexes], (name) => name || "None")}
      ${keys.flatMap(keyFields)}</div>
    <div class="pair">
      ${text("attribute", "Filter attribute")}
      ${fields.attribute && choice("type", "Filter type", Object.keys(types), (type) => types[type])}
      ${fields.attribute && condition("filter", "Filter", filterTests)}</div>
    <p class="key-buttons"><button class="main">${fields.partition ? "Query" : "Scan"}</button>
      ${!fields.partition && html`<span class="quiet">Enter a partition key to query instead.</span>`}
      ${hasOrder && html`<label><input type="checkbox" checked=${Boolean(fields.descending)}
        onChange=${(event) => set("descending", event.target.checked ? "1" : "")} /> Descending</label>`}</p>
  </form>`;
}
