// A lesson as a column of text beside the lab: question, steps, and what happened beside what was predicted.
import { act } from "../../live.js";
import { link } from "../../route.js";
import { html, useEffect, useRef, useState } from "../../view.js";
import { kept } from "../kept.js";
import { isDoneByHand, lastAction } from "./by-hand.js";
import { useFacts } from "./facts.js";
import { runOf } from "./scene.js";

/** What this browser remembers of a lesson: `answer`, and whether it `isDone`. */
export const predictionOf = ({ lesson }) => JSON.parse(kept.get(`lesson.${lesson}`, "null"));
const remember = ({ lesson }, prediction) => kept.set(`lesson.${lesson}`, JSON.stringify(prediction));

/** `facts` are what the lesson's programs have found, and `learn` adds to them. */
export function Lesson({ lesson, next, scene, judge, report, facts, learn }) {
  const [answer, setAnswer] = useState(null);
  const [step, setStep] = useState(-1);
  const seen = useFacts(scene, step >= 0);
  const fill = (text) => text.replace(/\{(\w+)\}/g, (hole, name) => facts[name] ?? seen[name] ?? hole);
  const title = useRef(null);
  useEffect(() => { if (step >= 0) title.current.focus(); }, [step]);
  const begin = () => act("lessons/begin", { lesson: lesson.lesson }).then(() => {
    learn({ regions: lesson.regions });
    setStep(0);
  }, report);
  const go = () => {
    if (step + 1 === lesson.steps.length) remember(lesson, { answer, isDone: true });
    setStep(step + 1);
  };
  return html`
    <section class="lesson card" aria-label=${`Lesson ${lesson.lesson}`}>
      <p class="quiet"><a href=${link("lessons")}>Lessons</a> / ${lesson.lesson}</p>
      <h1 ref=${title} tabindex="-1">${lesson.title}</h1>
      ${step < 0 ? html`<${Question} lesson=${lesson} answer=${answer} choose=${setAnswer} begin=${begin} />`
      : step < lesson.steps.length ? html`<${Step} key=${step} lesson=${lesson} number=${step} scene=${scene} judge=${judge} report=${report} go=${go}
        fill=${fill} learn=${learn} />`
      : html`<${Outcome} lesson=${lesson} answer=${answer} fill=${fill} next=${next} />`}
    </section>`;
}

function Question({ lesson, answer, choose, begin }) {
  return html`
    <p class="question">${lesson.question}</p>
    <fieldset><legend>Your prediction</legend>${lesson.answers.map((text, i) => html`
      <label key=${i}><input type="radio" name="answer" checked=${answer === i} onChange=${() => choose(i)} /> <span>${text}</span></label>`)}</fieldset>
    <button class="main" disabled=${answer === null} onClick=${begin}>Start lesson</button>`;
}

/** Done by the reader's own hand, or by the button: both count. */
function Step({ lesson, number, scene, judge, report, go, fill, learn }) {
  const { text, see, wait = 0, judge: isJudged, regions } = lesson.steps[number];
  const before = useRef(lastAction(scene));
  const shownRun = useRef(runOf(scene));
  if (shownRun.current !== runOf(scene)) [shownRun.current, before.current] = [runOf(scene), 0];
  const [phase, setPhase] = useState("to do"); // then: busy, done, waited, seen
  const isByHand = phase === "to do" && isDoneByHand(lesson.steps[number], scene, before.current);
  useEffect(() => { if (isByHand) setPhase("done"); }, [isByHand]);
  // On a busy machine the simulation falls behind real time, so the wait must also pass in simulated time.
  const { now, paused } = scene.time ?? {};
  const doneAt = useRef(0);
  const hasCaughtUp = now === undefined || paused || now >= doneAt.current + wait;
  useEffect(() => {
    if (phase !== "done") return undefined;
    doneAt.current = now ?? 0;
    const timer = setTimeout(() => setPhase("waited"), wait * 1000);
    return () => clearTimeout(timer);
  }, [phase]);
  useEffect(() => {
    if (phase !== "waited" || !hasCaughtUp) return;
    if (isJudged) judge();
    setPhase("seen");
  }, [phase, hasCaughtUp]);
  const run = () => {
    setPhase("busy");
    if (regions) learn({ regions });
    act("lessons/step", { lesson: lesson.lesson, step: number }).then(({ facts }) => {
      learn(facts);
      setPhase("done");
    }, (problem) => {
      setPhase("to do");
      report(problem);
    });
  };
  return html`
    <p class="quiet">Step ${number + 1} of ${lesson.steps.length}</p>
    <p class="task">${text}</p>
    ${phase === "to do" && html`<button class="main" onClick=${run}>Run this step</button>`}
    <p role="status">${phase === "seen" ? fill(see) : phase === "to do" ? "" : "Running…"}</p>
    ${phase === "seen" && html`
      <button class="main" onClick=${go}>${number + 1 < lesson.steps.length ? "Next step" : "Show result"}</button>`}`;
}

function Outcome({ lesson, answer, fill, next }) {
  const isRight = answer === lesson.right;
  const { text, url } = lesson.read;
  return html`
    <h2>Your prediction</h2>
    <p class=${isRight ? "good" : "bad"}>${isRight ? "✓" : "✗"} ${lesson.answers[answer]}</p>
    ${!isRight && html`<h2>Correct answer</h2><p>${lesson.answers[lesson.right]}</p>`}
    <h2>Result</h2><p>${fill(lesson.happened)}</p>
    <h2>Explanation</h2>${lesson.why.map((sentence, i) => html`<p key=${i}>${sentence}</p>`)}
    <p>Further reading: ${url ? html`<a href=${url} target="_blank" rel="noreferrer">${text}</a>` : text}.</p>
    <p><a class="button" href=${link("lessons", next && [next.lesson])}>
      ${next ? `Next: ${next.title}` : "All lessons"}</a></p>`;
}
