// What the page has seen since a lesson began, for the holes in the lesson's text.
import { useRef } from "../../view.js";
import { count } from "../format.js";
import { leadersOf, namesOf, nodeOf, runOf } from "./scene.js";

export function useFacts(scene, isOn) {
  const first = useRef(null);
  const most = useRef({ gap: 0, leaders: 0 });
  if (!isOn) return {};
  const { operations = 0, old = 0 } = scene.verdict ?? {};
  const term = Math.max(...namesOf(scene).map((name) => nodeOf(scene, name).term));
  const gaps = scene.load?.gaps ?? {};
  const run = runOf(scene);
  // A simulated run starts with the lesson or with one of its steps, so all of its operations count.
  // Each load has its own counters, and the lesson's load may appear only after the start.
  const load = scene.load?.name;
  if (first.current?.run !== run || first.current.load !== load) {
    first.current = { run, load, term, ...(run === "processes" ? { operations, old, gaps } : { gaps: {} }) };
  }

  // The counters of the verdict start again after a violation.
  if (!(operations >= first.current.operations)) Object.assign(first.current, { operations: 0, old: 0 });
  const lengths = Object.entries(gaps).filter(([number, gap]) => !(number in first.current.gaps) && gap.length === 2).map(([, [from, to]]) => to - from);
  most.current = { gap: Math.max(most.current.gap, ...lengths), leaders: Math.max(most.current.leaders, leadersOf(scene).length) };
  return {
    gap: `${most.current.gap.toFixed(1)} s`,
    leaders: most.current.leaders,
    terms: `${first.current.term} to ${term}`,
    old: count(old - first.current.old),
    operations: count(operations - first.current.operations),
  };
}
