// The shell: menu, the line that says how the cluster is, the page, and what is there for all pages.
import { html, render, useEffect, useRef, useState } from "./view.js";
import { kindPages } from "./kinds.js";
import { live, start, useLive } from "./live.js";
import { pages } from "./pages.js";
import { link, useRoute } from "./route.js";
import { Announcer, announce } from "./parts/announce.js";
import { clock } from "./parts/format.js";
import { Help } from "./parts/help.js";
import { start as startHistory } from "./parts/history.js";
import { Icon } from "./parts/icons.js";
import { Login, User } from "./parts/login.js";
import { groupsOf } from "./parts/scene.js";
import { useShortcuts } from "./parts/shortcuts.js";
import { Level } from "./parts/tags.js";
import { ThemeButton } from "./parts/theme.js";

function App() {
  const { state, problem, login } = useLive();
  const route = useRoute();
  const main = useRef();
  const steady = useSteady(state);
  const known = pages.filter((one) => state && (!one.when || one.when(steady)));
  const page = known.find((one) => one.path === route.page) ?? pages[0];

  useEffect(() => {
    document.title = `${page.title} · Quorate`;
    scrollTo(0, 0);
  }, [page]);
  useShortcuts([
    ...known.map((one) => ({ keys: `g ${one.key}`, text: one.title, run: () => { location.hash = link(one.path); main.current.focus(); } })),
    { keys: "/", text: "Filter this page, or the events", run: find },
  ]);
  useNews(state);

  return html`
    <a class="skip" href="#main" onClick=${(event) => { event.preventDefault(); main.current.focus(); }}>Skip to content</a>
    <${Menu} known=${known} page=${page} />
    <div class="content">
      <header>
        ${problem ? html`<${Trouble} />` : html`<${Summary} state=${state} />`}
        ${state && !state.lab && !problem && html`<${User} />`}<${ThemeButton} /><${Help} />
      </header>
      <main ref=${main} id="main" tabindex="-1" class=${problem && !login ? "stale" : ""}>
        ${login === "password" ? html`<${Login} />` : state && html`<${page.view} state=${kindPages.includes(page) ? steady : state} route=${route} />`}
      </main>
    </div>
    <${Announcer} />`;
}

// A phone has room for three pages, which include the current one. "More" unfolds the others.
function Menu({ known, page }) {
  const [isOpen, setOpen] = useState(false);
  const first = known.slice(0, known.indexOf(page) < 3 ? 3 : 2);
  return html`<nav aria-label="Pages" class=${isOpen ? "open" : ""}>
    <p class="brand"><img src="icon.svg" alt="" width="20" height="20" /> Quorate</p>
    ${known.map((one) => html`
      <a key=${one.path} class=${`${one.path} ${one === page || first.includes(one) ? "" : "folded"}`}
        href=${link(one.path)} aria-current=${one === page ? "page" : undefined} onClick=${() => setOpen(false)}>
        <${Icon} of=${one.path} /><span>${one.title}</span>
        ${one.protocols && html` <small>${one.protocols}</small>`}</a>`)}
    ${known.length > 0 && html`<button class="more" aria-expanded=${String(isOpen)} onClick=${() => setOpen(!isOpen)}>
      <${Icon} of="more" />${isOpen ? "Less" : "More"}</button>`}
  </nav>`;
}

// While no member responds, the state has no shards. The pages of their keyspaces must stay, with their open forms.
function useSteady(state) {
  const groups = useRef();
  if (Object.keys(state?.groups ?? {}).length > 0) groups.current = state.groups;
  return state && { ...state, groups: groups.current };
}

function Summary({ state }) {
  if (!state) return html`<p class="summary quiet">Connecting…</p>`;
  const { verdict, from } = state;
  return html`
    <p class="summary"><${Level} of=${state.summary?.level} /> ${state.summary?.text}</p>
    ${from && from !== "above" && html`<p class="quiet" title="This member collects the reports of the others">Connected to ${from}</p>`}
    ${verdict && html`<a class=${`verdict ${verdict.kind === "violated" ? "bad" : ""}`} href=${link("lab")}>${verdict.text}</a>`}`;
}

// What can be done when nothing new comes. What was known stays below, pale.
function Trouble() {
  const { state, problem, since } = live;
  return html`<p class="summary" role="alert"><${Level} of=${live.login ? "info" : "bad"} /> ${problem !== "gone" ? problem : html`
    ${state?.lab ? html`<b>quorate dev has stopped.</b> Start it again with <code>quorate dev</code>, and open the link that it prints.` : html`<b>This member is unreachable.</b> The page keeps trying to reconnect.`}
    ${state && html`<span class="quiet"> The data below is from ${clock(since)}.</span>`}`}</p>`;
}

// Changes of leader and verdict, for those who do not see them.
function useNews(state) {
  const before = useRef({});
  const leaders = state ? Object.fromEntries(groupsOf(state).map(({ title, leader }) => [title, leader])) : {};
  const news = Object.keys(leaders).filter((keyspace) => keyspace in (before.current.leaders ?? {}) && before.current.leaders[keyspace] !== leaders[keyspace]);
  const kind = state?.verdict?.kind;
  const isNewKind = before.current.kind && kind && before.current.kind !== kind;
  before.current = { leaders, kind };
  useEffect(() => {
    if (isNewKind) announce(state.verdict.text);
    else if (news.length > 0) announce(news.length > 3 ? `${news.length} shards have new leaders` : news.map((keyspace) => `${keyspace}: ${leaders[keyspace] ? `${leaders[keyspace]} is the leader` : "no leader"}`).join(", "));
  });
}

function find() {
  const focus = () => document.querySelector("[type=search]")?.focus();
  if (document.querySelector("[type=search]")) return focus();
  addEventListener("hashchange", () => setTimeout(focus), { once: true });
  location.hash = link("events");
}

const root = document.getElementById("app");
root.textContent = "";
render(html`<${App} />`, root);
start();
startHistory();
