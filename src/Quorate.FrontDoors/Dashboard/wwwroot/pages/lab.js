// The lab on real processes, or on a simulation of them: `#/lab/simulation`.
import { act } from "../live.js";
import { link } from "../route.js";
import { html, useEffect, useState } from "../view.js";
import { Bench } from "../parts/lab/bench.js";
import { Export } from "../parts/lab/export.js";

const modes = { processes: "Real processes", simulation: "Simulation" };

export function Lab({ state, route }) {
  const [problem, setProblem] = useState("");
  const mode = route.rest[0] === "simulation" ? "simulation" : "processes";
  const scene = mode === "simulation" ? state.sim : state;
  const isMissing = !scene;
  useEffect(() => {
    if (isMissing) act("lab/time", { in: "simulation", new: {} }).catch((error) => setProblem(error.message));
  }, [isMissing]);

  const head = html`
    <div class="modes">
      <h1 class="unseen">Lab</h1>
      <div class="choice" role="group" aria-label="Lab mode">${Object.entries(modes).map(([name, title]) => html`
        <a key=${name} href=${link("lab", [name])} aria-current=${name === mode ? "true" : undefined}><span>${title}</span></a>`)}</div>
      <${Export} mode=${mode} />
    </div>`;
  return scene ? html`<${Bench} key=${mode} scene=${scene} mode=${mode} head=${head} />`
    : html`<div class="bench">${head}<p role="status">${problem || "Starting the simulation…"}</p></div>`;
}
