// What the parts of the lab read out of a scene (Dashboard.md), and how they say it.
import { count, span } from "../format.js";

/** The shard of the keyspace "default". A load or a lesson can choose another as `scene.shard`. */
const defaultShard = "1";

export const namesOf = (scene) => Object.keys(scene.nodes ?? {}).sort((a, b) => a.localeCompare(b, "en", { numeric: true }));

/** Identifies the run that a scene shows. Counters and step numbers are only comparable within one run. */
export const runOf = (scene) => scene.time?.branch ?? "processes";

/** A node with its log. `isLeader`: it says so itself, and is there to say it. */
export function nodeOf(scene, name) {
  const { up, faults = {}, groups } = scene.nodes[name];
  const known = groups?.[scene.shard ?? defaultShard] ?? {};
  const log = { role: "", term: 0, last: known.applied ?? 0, commit: known.applied ?? 0, tail: [], ...known };
  const condition = faults.paused ? "paused" : up ? "" : "dead";
  const word = condition === "dead" ? "down" : condition || log.role || "starting";
  return { ...log, name, faults, condition, isLeader: !condition && log.role === "leader", word };
}

const nodesOf = (scene) => namesOf(scene).map((name) => nodeOf(scene, name));

/** Who says that it leads, the newest term first. */
export const leadersOf = (scene) => nodesOf(scene).filter((node) => node.isLeader).sort((a, b) => b.term - a.term);

const isDown = (scene, name) => scene.nodes[name]?.up === false;

export const linkOf = (scene, from, to) =>
  scene.links?.[`${from}>${to}`] ?? { state: isDown(scene, from) || isDown(scene, to) ? "down" : "up" };

const reaches = (scene, from, to) => !["cut", "down"].includes(linkOf(scene, from, to).state);

/** Whether something was done to a link, or to a node or one of its links. */
export function isHurt(scene, { node, to }) {
  const isCut = (a, b) => !["up", "down"].includes(linkOf(scene, a, b).state);
  return (to ? [to] : namesOf(scene).filter((name) => name !== node)).some((other) => isCut(node, other) || isCut(other, node))
    || (!to && Object.keys(nodeOf(scene, node).faults).length > 0);
}

/** Whether a node and those that it can talk to are a majority. */
export function hasMajority(scene, name) {
  const nodes = nodesOf(scene);
  const there = nodes.filter((other) => !other.condition && (other.name === name || (reaches(scene, name, other.name) && reaches(scene, other.name, name))));
  return there.length > nodes.length / 2;
}

/** What is going on, in a sentence for somebody who sees it for the first time. */
export function storyOf(scene) {
  const nodes = nodesOf(scene);
  const alive = nodes.filter((node) => !node.condition);
  const leaders = leadersOf(scene);
  const [newest, ...older] = leaders;
  if (older.length > 0) {
    const names = leaders.map((node) => `${node.name} (term ${node.term})`).reverse().join(" and ");
    return `${names} both claim to be the leader. Only ${newest.name} has a quorum and can commit.`;
  }
  if (alive.length <= nodes.length / 2) {
    return `Quorum is lost, with ${alive.length} of ${nodes.length} members running. Writes are unavailable.`;
  }
  if (!newest && !alive.some((node) => hasMajority(scene, node.name))) {
    return "No member can reach a quorum, so there is no leader. Writes are unavailable.";
  }
  if (!newest) return "There is no leader. The members hold an election after the election timeout.";
  return hasMajority(scene, newest.name)
    ? `${newest.name} is the leader in term ${newest.term}.`
    : `${newest.name} still claims to be the leader, but it has no quorum and cannot commit.`;
}

/** Seconds since the run began: `12.3 s`, `4:05`. */
export function moment(seconds) {
  if (seconds < 100) return `${seconds.toFixed(1)} s`;
  const whole = Math.floor(seconds);
  const two = (number) => String(number).padStart(2, "0");
  return whole < 3600 ? `${Math.floor(whole / 60)}:${two(whole % 60)}` : `${Math.floor(whole / 3600)}:${two(Math.floor(whole / 60) % 60)}:${two(whole % 60)}`;
}

/** Terms that follow each other have different colours. */
export const termClass = (term) => `term-${term % 5}`;

/** A step as a sentence: `add latency n1 → n2, 100 ms`. */
export function stepText(step, table) {
  const action = table.find((one) => one.do === step.do);
  if (!action) return step.text ?? step.do; // Changes of the load stand there too.
  const who = step.was ?? [step.node, step.to].filter(Boolean); // "leader" was somebody.
  return `${action?.title ?? step.do} ${who.join(step.oneWay ? " → " : " – ")}${step.value === undefined ? "" : `, ${amount(step.value, action?.unit)}`}`;
}

export const amount = (value, unit = "") => (unit === "ms" ? span(value) : `${count(value)} ${unit}`);
