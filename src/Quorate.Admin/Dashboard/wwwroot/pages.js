// All pages, in the order of the menu. To add one: a module in pages/, a line here, and an icon of its name in parts/icons.js.
// A page gets { state, route }; route has the rest of the address (route.js).
import { kindPages } from "./kinds.js";
import { Events } from "./pages/events.js";
import { Keys } from "./pages/keys.js";
import { Keyspaces } from "./pages/keyspaces.js";
import { Lab } from "./pages/lab.js";
import { Lessons } from "./pages/lessons.js";
import { Nodes } from "./pages/nodes.js";
import { Overview } from "./pages/overview.js";
import { Security } from "./pages/security.js";
import { Slow } from "./pages/slow.js";
import { Traces } from "./pages/traces.js";
import { Transactions } from "./pages/transactions.js";
import { Users } from "./pages/users.js";

export const pages = [
  // `protocols` stands beside the title. `key` follows g; `when`, if given, says whether the state has what the page shows.
  { path: "overview", title: "Overview", key: "o", view: Overview },
  { path: "nodes", title: "Members", key: "n", view: Nodes },
  { path: "keyspaces", title: "Keyspaces", key: "s", view: Keyspaces },
  { path: "keys", title: "Keys", protocols: "etcd, Redis", key: "k", view: Keys },
  ...kindPages, // The server lists the modules in kinds/; each exports its `page`.
  { path: "transactions", title: "Transactions", key: "x", view: Transactions },
  { path: "slow", title: "Slow requests", key: "f", view: Slow, when: (state) => state.slow },
  { path: "traces", title: "Traces", key: "r", view: Traces, when: (state) => state.traces },
  { path: "events", title: "Events", key: "e", view: Events, when: (state) => state.events },
  { path: "users", title: "Users", key: "a", view: Users },
  { path: "security", title: "Security", key: "u", view: Security },
  { path: "lab", title: "Lab", key: "l", view: Lab, when: (state) => state.lab },
  { path: "lessons", title: "Lessons", key: "t", view: Lessons, when: (state) => state.lab },
];
