// Lessons: a question, a prediction, something to break, and what came of it. `#/lessons` is the list, `#/lessons/1` the lab with the first one beside it.
import { ask } from "../live.js";
import { link } from "../route.js";
import { html, useEffect, useState } from "../view.js";
import { Bench } from "../parts/lab/bench.js";
import { Lesson, predictionOf } from "../parts/lab/lesson.js";

export function Lessons({ state, route }) {
  const [lessons, setLessons] = useState([]);
  const [problem, setProblem] = useState("");
  useEffect(() => { ask("lessons").then(setLessons, (error) => setProblem(error.message)); }, []);
  const lesson = lessons.find((one) => String(one.lesson) === route.rest[0]);
  if (!lesson) return html`<${List} lessons=${lessons} problem=${problem} />`;
  const next = lessons[lessons.indexOf(lesson) + 1];
  // A simulation begins with the lesson; until then its text stands beside the processes.
  const isSimulated = lesson.in === "simulation" && state.sim !== undefined;
  return html`<${Bench} key=${lesson.lesson} scene=${isSimulated ? state.sim : state} mode=${isSimulated ? "simulation" : "processes"}
    shows=${lesson.shows} aside=${(tools) => html`<${Lesson} lesson=${lesson} next=${next} ...${tools} />`} />`;
}

function List({ lessons, problem }) {
  const done = lessons.filter((lesson) => predictionOf(lesson)?.isDone);
  const right = done.filter((lesson) => predictionOf(lesson).answer === lesson.right);
  return html`
    <div class="head"><h1>Lessons</h1>${done.length > 0 && html`
      <span class="quiet">${done.length} of ${lessons.length} done, ${right.length} predicted correctly</span>`}</div>
    <p>Predict what a failure does, then inject it and watch the result. Each lesson takes a few minutes.</p>
    ${problem && html`<p class="bad" role="alert">${problem}</p>`}
    <ol class="lesson-list">${lessons.map((lesson) => html`<li key=${lesson.lesson}><${Entry} lesson=${lesson} /></li>`)}</ol>`;
}

function Entry({ lesson }) {
  const { answer, isDone } = predictionOf(lesson) ?? {};
  return html`
    <a class="card" href=${link("lessons", [lesson.lesson])}>
      <b class="count">${lesson.lesson}</b>
      <span><b>${lesson.title}</b><br />${lesson.question}</span>
      ${isDone
      ? html`<span class="good">✓ done, ${answer === lesson.right ? "correct" : "incorrect"} prediction</span>`
      : html`<span class="quiet">${lesson.minutes} min${lesson.in === "simulation" && ", simulated"}</span>`}
    </a>`;
}
