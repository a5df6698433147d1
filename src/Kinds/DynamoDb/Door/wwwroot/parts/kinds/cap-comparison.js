// The lab's CAP comparison: its settings, the chosen run, and the list of runs. Verbs/Cap/DESIGN.md has its state.
import { act } from "../../live.js";
import { html, useState } from "../../view.js";
import { span } from "../format.js";
import { Choice } from "../lab/choice.js";
import { Table } from "../table.js";
import { Legend, Side, share } from "./cap-side.js";

const introduction = "A consistent and an available keyspace get the same requests while a network partition isolates "
  + "one member. The available keyspace has a site on each member. A write waits for W sites, and a read asks R sites.";

const phaseOf = (run) => ({
  preparing: "is creating its keyspaces.",
  before: "has started the load.",
  partitioned: `has isolated ${run.isolate}.`,
  healed: "has healed the partition.",
  over: run.error ? `failed: ${run.error}` : "is complete. Change W or R, and run it again.",
})[run.phase];

// A request of the first second has timed out before the partition begins.
const isOverloaded = (run) => [run.consistent, run.available].flatMap((side) => Object.values(side.members))
  .some(({ writes }) => writes.marks.slice(0, run.cut / 2).includes("u"));

function forecast({ write, read }, sites) {
  const who = (quorum) => (quorum === 1 ? "both sides" : quorum < sites ? "only the majority" : "neither side");
  return `During the partition, ${who(write)} can write and ${who(read)} can read. ${write + read > sites
    ? `R + W > ${sites}, so a read meets every acknowledged write. That is still not linearizable.`
    : `R + W ≤ ${sites}, so a read can miss an acknowledged write.`}`;
}

export function Comparison({ state }) {
  const [chosen, choose] = useState(null);
  const runs = Object.entries(state.cap ?? {}).map(([number, run]) => ({ number, ...run }));
  const run = runs.find((one) => one.number === chosen) ?? runs.at(-1);
  return html`
    <${Settings} members=${Object.keys(state.nodes ?? {})} last=${runs.at(-1)} started=${() => choose(null)} />
    <p role="status" class=${run?.error && "bad"}><b>${run && `Run ${run.number} ${phaseOf(run)}`}</b></p>
    ${run && html`
      ${isOverloaded(run) && html`<p class="warn">
        Requests timed out before the partition. This machine is too busy for reliable figures.</p>`}
      <${Legend} />
      <div class="cap-sides">
        <${Side} title="Consistent keyspace" detail="Raft, linearizable reads" run=${run} side=${run.consistent} />
        <${Side} title="Available keyspace" detail=${`W = ${run.write}, R = ${run.read}`} run=${run}
          side=${run.available} /></div>
      <${Runs} runs=${runs.filter((one) => one.phase === "over" && !one.error)} shown=${run} choose=${choose} />`}`;
}

function Settings({ members, last, started }) {
  const [changes, setChanges] = useState({});
  const [problem, setProblem] = useState("");
  const { write = 1, read = 1, seconds = 10, isolate = members.at(-1) } = { ...last, ...changes };
  const plan = { write, read, seconds, isolate };
  const counts = members.map((_, i) => i + 1);
  const setting = (name, label, values, parse = Number) => html`<span>${label}${" "}
    <${Choice} label=${label} of=${Object.fromEntries(values.map((one) => [one, one]))} value=${String(plan[name])}
      choose=${(value) => setChanges({ ...changes, [name]: parse(value) })} /></span>`;
  const start = () => {
    setProblem("");
    act("lab/cap", plan).then(started, (error) => setProblem(error.message));
  };
  return html`<section class="card"><p>${introduction}</p>
    <div class="cap-settings">
      ${setting("write", "W", counts)}${setting("read", "R", counts)}${setting("isolate", "Isolate", members, String)}
      ${setting("seconds", "Seconds", [5, 10, 30])}
      <button class="main" disabled=${last && last.phase !== "over"} onClick=${start}>Run comparison</button></div>
    <p class="quiet">${forecast(plan, members.length)}</p>
    ${problem && html`<p class="bad" role="alert">${problem}</p>`}</section>`;
}

function Runs({ runs, shown, choose }) {
  const total = (run, kind, field, includes = () => true) => Object.entries(run.available.members)
    .filter(([name]) => includes(name)).reduce((sum, [, member]) => sum + member[kind][field], 0);
  const answered = (kind, isIsolated) => (run) => share(
    ...["ok", "sent"].map((field) => total(run, kind, field, (name) => (name === run.isolate) === isIsolated)));
  const figures = {
    W: (run) => run.write,
    R: (run) => run.read,
    Partition: (run) => `${run.seconds} s`,
    "Majority writes": answered("writes", false),
    "Majority reads": answered("reads", false),
    "Isolated writes": answered("writes", true),
    "Isolated reads": answered("reads", true),
    "Stale reads": (run) => total(run, "reads", "stale"),
    Conflicts: (run) => run.available.conflicts.length,
    Converged: (run) => span(run.available.converged),
  };
  const show = (run) => html`<button onClick=${() => choose(run.number)}>Run ${run.number}</button>`;
  return runs.length > 0 && html`<section class="card"><h2>The available keyspace in each run</h2>
    <${Table} label="Runs" rows=${runs} keyOf=${(run) => run.number} tone=${(run) => (run === shown ? "chosen" : "")}
      columns=${[
        { title: "Show", cell: show },
        ...Object.entries(figures).map(([title, cell]) => ({ title, cell, isNumber: true })),
      ]} /></section>`;
}
