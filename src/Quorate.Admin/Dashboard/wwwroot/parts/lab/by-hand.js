// Whether the reader has done a lesson's step with the lab's own controls.

/** The number of the last action of a run. */
export const lastAction = (scene) => Math.max(0, ...Object.keys(scene.steps ?? {}).map(Number));

/**
 * True if the actions after the number `before` include all those of the step, with their targets and values. A run
 * records no programs (`try`), so a step that has one is done only by its button.
 */
export function isDoneByHand({ do: wanted = [], new: run }, scene, before) {
  if (run || wanted.length === 0) return false;
  let [after, last] = [before, before];
  return wanted.every((action, i) => {
    if (action.do === "load") return matches(action, { do: "load", ...scene.load }); // A run lists only its faults.
    if (action.do !== wanted[i - 1]?.do) after = last; // Actions of one kind may come in any order.
    const found = Object.entries(scene.steps ?? {})
      .find(([number, done]) => Number(number) > after && matches(action, done));
    last = Math.max(last, Number(found?.[0]));
    return found !== undefined;
  });
}

// An action on the leader is recorded as one on "leader", with the member's name in `was`.
function matches({ at, ...wanted }, done) {
  const names = { node: done.was?.[0], to: done.was?.[1] };
  return Object.entries(wanted).every(([name, value]) => done[name] === value || names[name] === value);
}
