// Asks a keyspace for keys: ask("list", { keyspace: "default", key64 }). Throws with the server's sentence; `login` is true if it wants a user's name and password,
// which are kept here, in the page alone, and go with each call.
import { base64Of } from "./base64.js";

/** The server sends at most so many bytes of a value. */
export const MaxBytes = 1048576;

const logins = new Map();

export const login = (keyspace, name, password) =>
  logins.set(keyspace, base64Of(new TextEncoder().encode(`${name}:${password}`)));

/** The logins belong to one session of the dashboard, so live.js calls this when a session ends or begins. */
export const forgetLogins = () => logins.clear();

export const ask = (what, body) => askAs(`keys/${what}`, body);

/** Calls any route with the login that was given for the keyspace of the body. */
export async function askAs(path, body) {
  const headers = { "Content-Type": "application/json", "X-Quorate": "1" };
  if (logins.has(body.keyspace)) headers["X-Quorate-Login"] = logins.get(body.keyspace);
  const answer = await fetch(`api/${path}`, { method: "POST", headers, body: JSON.stringify(body) }).catch(() => {
    throw new Error("The server is unreachable.");
  });
  const value = await answer.json();
  if (!answer.ok) throw Object.assign(new Error(value.error), { login: value.login === "keyspace", keyspace: value.keyspace, status: answer.status });
  return value;
}
