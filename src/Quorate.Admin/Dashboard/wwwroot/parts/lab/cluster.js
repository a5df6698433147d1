// The nodes and the links between them. Both are buttons: what is chosen is what actions are done to.
import { html } from "../../view.js";
import { shift, span } from "../format.js";
import { Messages } from "./messages.js";
import { aside, cardOf, placesOf } from "./places.js";
import { amount, hasMajority, linkOf, namesOf, nodeOf, termClass } from "./scene.js";
import { useSize } from "./size.js";

export function Cluster({ scene, chosen, choose }) {
  const [ref, size] = useSize();
  const names = namesOf(scene);
  const places = placesOf(names, size);
  const pairs = names.flatMap((a, i) => names.slice(i + 1).map((b) => [a, b]));
  const choice = (what) => {
    const isChosen = chosen?.node === what.node && chosen.to === what.to;
    return { "aria-pressed": isChosen, onClick: () => choose(isChosen ? null : what) };
  };
  return html`
    <div class=${`cluster nodes-${names.length}`} ref=${ref}>
      ${size.width > 0 && html`
        <svg aria-hidden="true" width=${size.width} height=${size.height}>${pairs.map(([a, b]) => html`
          <${Wire} key=${a + b} scene=${scene} a=${a} b=${b} places=${places} />`)}</svg>
        <${Messages} scene=${scene} places=${places} size=${size} />
        ${names.map((name) => html`<${Node} key=${name} scene=${scene} name=${name} places=${places} choice=${choice({ node: name })} />`)}
        ${pairs.map(([a, b]) => html`<${Link} key=${a + b} scene=${scene} a=${a} b=${b} places=${places} choice=${choice({ node: a, to: b })} />`)}`}
    </div>`;
}

function Node({ scene, name, places, choice }) {
  const node = nodeOf(scene, name);
  const { slowDisk, clock, clockRate, losesAnswers } = node.faults;
  const { width, height } = cardOf(Object.keys(places).length);
  const more = [
    Object.keys(scene.regions ?? {}).find((region) => scene.regions[region].includes(name)),
    node.term > 0 && `term ${node.term}`,
    node.isLeader && !hasMajority(scene, name) && "no quorum",
    slowDisk && `fsync +${span(slowDisk)}`,
    clock && `clock ${shift(clock)}`,
    clockRate && `clock at ${clockRate} %`,
    losesAnswers && "drops replies",
  ];
  return html`
    <button class=${`member ${node.condition || node.role} ${termClass(node.term)}`} ...${choice}
      style=${{ left: places[name].x - width / 2, top: places[name].y - height / 2, width, height }}>
      <b>${name}</b> <span class="role">${node.word}</span> <small>${more.filter(Boolean).join(", ")}</small>
    </button>`;
}

function Link({ scene, a, b, places, choice }) {
  const [there, back] = [linkOf(scene, a, b), linkOf(scene, b, a)];
  const text = wordsOf(there, back, a, b);
  const part = Object.keys(places).length === 4 ? 0.4 : 0.5; // Two links cross in the middle of four nodes.
  const [left, top] = ["x", "y"].map((axis) => places[a][axis] + (places[b][axis] - places[a][axis]) * part);
  return html`
    <button class=${`tie ${there.state === "up" ? back.state : there.state}`} ...${choice}
      aria-label=${`link ${a} to ${b}: ${text}`} style=${{ left, top }}>
      ${text}</button>`;
}

const words = { cut: "✕ cut", thin: "throttled" };

/** What is the matter with a link, or how quick it is. */
function wordsOf(there, back, a, b) {
  const [one, other] = [there, back].map(({ state, delay, rate }) =>
    (state === "slow" && delay ? `+${span(delay)}`
    : state === "thin" && rate ? amount(rate, "bytes/s") : words[state] ?? state));
  if (there.state === "up" && back.state === "up") return there.roundTrip === undefined ? "up" : span(there.roundTrip);
  if (there.state === "down" || back.state === "down") return "down";
  if (one === other) return one;
  return there.state === "up" ? `${b} → ${a} ${other}` : `${a} → ${b} ${one}`;
}

/** One line for both directions, or one for each if they differ. */
function Wire({ scene, a, b, places }) {
  const [there, back] = [linkOf(scene, a, b).state, linkOf(scene, b, a).state];
  const line = (from, to, state, side) => {
    const { x, y } = aside(places[from], places[to], side);
    return html`<line class=${`wire ${state}`} x1=${places[from].x + x} y1=${places[from].y + y} x2=${places[to].x + x} y2=${places[to].y + y} />`;
  };
  return there === back ? line(a, b, there, 0) : html`${line(a, b, there, 5)}${line(b, a, back, 5)}`;
}
