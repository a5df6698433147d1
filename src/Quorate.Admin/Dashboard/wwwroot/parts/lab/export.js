// A run to keep: the files, the commands that do it again, and a test that does.
import { html, useRef, useState } from "../../view.js";

const shell = (command) => `#!/bin/sh
# Fails if these steps violate a guarantee.
${command}
case $? in
  0) echo "all guarantees held" ;;
  12) echo "a guarantee was violated"; exit 1 ;;
  *) echo "the replay failed"; exit 2 ;;
esac`;

const xunit = (command) => `[Fact]
public async Task All_guarantees_hold()
{
    using var run = Process.Start("quorate",
        "${command.replace("quorate ", "")}");
    await run.WaitForExitAsync();
    Assert.Equal(0, run.ExitCode); // 12: violated
}`;

const again = {
  simulation: ["quorate sim --steps run.json", "Replay the run exactly, event by event"],
  processes: ["quorate dev --steps run.json --no-keys", "Replay the steps on new processes (the timing will differ)"],
};

export function Export({ mode, load }) {
  const dialog = useRef(null);
  const [command, meaning] = again[mode];
  const hasHistory = load !== "transfers";
  return html`
    <button onClick=${() => dialog.current.showModal()}>Export</button>
    <dialog ref=${dialog} class="export" aria-label="Export">
      <div>
        <div class="head"><h2>Export this run</h2><button onClick=${() => dialog.current.close()}>Close</button></div>
        <p><a class="button main" href=${`api/lab/export?in=${mode}`} download>run.zip</a>
          ${" "}contains the steps, ${hasHistory && `the requests of the load ${load}, `}and these commands.</p>
        <${Copy} text=${command} meaning=${meaning} />
        ${mode === "processes" && load === "etcd" && html`
          <${Copy} text="quorate sim --steps run.json --seeds 1..100"
            meaning="Replay the steps with 100 simulator seeds" />`}
        ${hasHistory && html`
          <${Copy} text="quorate check history.jsonl" meaning="Check the recorded history without a cluster" />`}
        <h3>Run it as a test</h3>
        <div class="tests">
          <${Copy} text=${shell(command)} meaning="Shell" /><${Copy} text=${xunit(command)} meaning="xUnit" />
        </div>
      </div>
    </dialog>`;
}

function Copy({ text, meaning }) {
  const [isCopied, setCopied] = useState(false);
  const copy = () => navigator.clipboard.writeText(text).then(() => { setCopied(true); setTimeout(() => setCopied(false), 2000); });
  return html`
    <figure>
      <figcaption>${meaning} <button onClick=${copy}>${isCopied ? "Copied" : "Copy"}</button></figcaption>
      <pre tabindex="0">${text}</pre>
    </figure>`;
}
