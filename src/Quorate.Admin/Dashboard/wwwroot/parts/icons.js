// Line drawings of 20 by 20: html`<${Icon} of="lab" />`. They stand beside words, never for them.
import { html } from "../view.js";

const paths = {
  overview: "M3 9.5 10 4l7 5.5M5 8.5V16h10V8.5",
  nodes: "M10 7.5a2.5 2.5 0 1 0 0-5 2.5 2.5 0 0 0 0 5ZM4.5 17a2.5 2.5 0 1 0 0-5 2.5 2.5 0 0 0 0 5ZM15.5 17a2.5 2.5 0 1 0 0-5 2.5 2.5 0 0 0 0 5ZM8.800 7.300 5.700 12.200M11.200 7.300l3.100 4.900M7 14.5h6",
  keyspaces: "m10 3 7 3.5-7 3.5-7-3.5ZM3 10l7 3.5 7-3.5M3 13.5 10 17l7-3.5",
  keys: "M6.5 17a3.5 3.5 0 1 0 0-7 3.5 3.5 0 0 0 0 7ZM9 11l7.5-7.5M13 7l2.5 2.5",
  streams: "M3 6c2.300-2 4.700-2 7 0s4.700 2 7 0M3 10.500c2.300-2 4.700-2 7 0s4.700 2 7 0M3 15c2.300-2 4.700-2 7 0s4.700 2 7 0",
  objects: "M3.5 5.5c0-3 13-3 13 0s-13 3-13 0l2 10c1 2 8 2 9 0l2-10",
  tables: "M3 4h14v12H3ZM3 8h14M3 12h14M8 4v12",
  queues: "M3 6v8M6.5 6v8M10 6v8M13 10h4.5M15 7.5l2.500 2.500-2.500 2.500",
  transactions: "M3.5 7h13M13.5 4l3 3-3 3M16.5 13h-13M6.5 10l-3 3 3 3",
  slow: "M10 17a7 7 0 1 0 0-14 7 7 0 0 0 0 14ZM10 6v4l3 2",
  traces: "M3 5h7M6 10h8M11 15h6",
  events: "M3.5 5h.5M7.5 5h9M3.5 10h.5M7.5 10h9M3.5 15h.5M7.5 15h9",
  users: "M10 9.5a3 3 0 1 0 0-6 3 3 0 0 0 0 6ZM4 17c0-6 12-6 12 0Z",
  security: "M5 9h10v8H5ZM7 9V6.5a3 3 0 0 1 6 0V9",
  lab: "M7.5 3h5M8.5 3v5L4 15.5A1 1 0 0 0 4.900 17h10.200a1 1 0 0 0 .9-1.5L11.5 8V3M6.5 12.5h7",
  lessons: "M10 5.5C8 4 5.5 3.5 3 3.5v11c2.5 0 5 .5 7 2 2-1.5 4.5-2 7-2v-11c-2.5 0-5 .5-7 2ZM10 5.5v11",
  more: "M3.5 5.5h13M3.5 10h13M3.5 14.5h13",
  theme: "M10 17a7 7 0 1 0 0-14 7 7 0 0 0 0 14ZM10 3v14M10 6l5 0M10 10h7M10 14h5",
  help: "M7.5 7.5A2.5 2.5 0 1 1 11 9.800c-.7.3-1 .8-1 1.700M10 14.5v.2",
};

export const Icon = ({ of }) => html`<svg class="icon" viewBox="0 0 20 20" aria-hidden="true"><path d=${paths[of]} /></svg>`;
