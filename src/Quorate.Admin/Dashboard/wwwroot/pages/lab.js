// The lab on real processes, or on a simulation of them: `#/lab/simulation`.
import { kindPages } from "../kinds.js";
import { act } from "../live.js";
import { link } from "../route.js";
import { html, useEffect, useState } from "../view.js";
import { Bench } from "../parts/lab/bench.js";
import { Export } from "../parts/lab/export.js";

// The page of a kind can add modes in its field `lab`, each with a view of its own.
const modes = Object.assign(
  { processes: { title: "Real processes" }, simulation: { title: "Simulation" } },
  ...kindPages.map((page) => page.lab));

export function Lab({ state, route }) {
  const [problem, setProblem] = useState("");
  const mode = Object.hasOwn(modes, route.rest[0]) ? route.rest[0] : "processes";
  const { view } = modes[mode];
  const scene = mode === "simulation" ? state.sim : state;
  const isMissing = !scene;
  useEffect(() => {
    if (isMissing) act("lab/time", { in: "simulation", new: {} }).catch((error) => setProblem(error.message));
  }, [isMissing]);

  const head = html`
    <div class="modes">
      <h1 class="unseen">Lab</h1>
      <div class="choice" role="group" aria-label="Lab mode">${Object.entries(modes).map(([name, { title }]) => html`
        <a key=${name} href=${link("lab", [name])} aria-current=${name === mode ? "true" : undefined}><span>${title}</span></a>`)}</div>
      ${!view && html`<${Export} mode=${mode} load=${scene?.load?.name} />`}
    </div>`;
  if (view) return html`<div class="bench">${head}<${view} state=${state} /></div>`;
  return scene ? html`<${Bench} key=${mode} scene=${scene} mode=${mode} head=${head} />`
    : html`<div class="bench">${head}<p role="status">${problem || "Starting the simulation…"}</p></div>`;
}
