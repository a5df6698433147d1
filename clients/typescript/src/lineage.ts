// Follows what has led to each point of a callback, across awaits, promise combinators and timers.
//
// JavaScript does not name the pieces of concurrent work. But the code after an await follows both the code before it
// and the code that has settled the promise, and Node's hooks report both. They are enabled only while callbacks run.
import { AsyncResource, createHook, executionAsyncResource } from "node:async_hooks";
import { type HookCallbacks, promiseHooks } from "node:v8";

/** The steps that a piece of work has taken or awaited, as a list. Pieces share the links before their fork. */
export class Lineage<Step = unknown> {
  readonly depth: number;
  readonly root: Lineage<Step>;
  /** True for the root of a callback that has ended. A socket that the callback has opened may live on. */
  hasEnded = false;

  /** `stretch` is set if the piece has made a call of its own here. Calls with no await between them share it. */
  constructor(
    readonly parent?: Lineage<Step>,
    readonly steps: readonly Step[] = [],
    readonly stretch?: object,
  ) {
    this.depth = parent ? parent.depth + 1 : 0;
    this.root = parent?.root ?? this;
  }

  has(step: Step): boolean {
    let link: Lineage<Step> | undefined = this.parent;
    while (link && !link.steps.includes(step)) {
      link = link.parent;
    }
    return link !== undefined || this.steps.includes(step);
  }

  /** Returns the links after the fork from another lineage of the same root, the newest first. */
  after(other: Lineage<Step>): Lineage<Step>[] {
    const links = [];
    for (let [own, its]: [Lineage<Step>, Lineage<Step>] = [this, other]; own !== its; ) {
      if (own.depth >= its.depth) {
        links.push(own);
        own = own.parent!;
      } else {
        its = its.parent!;
      }
    }
    return links;
  }

  /** Returns the lineage of work that has awaited the others. */
  join(others: readonly (Lineage<Step> | undefined)[]): Lineage<Step> {
    if (others.every((other) => !other || other === this)) {
      return this;
    }
    const links = others.flatMap((other) => (other?.root === this.root ? other.after(this) : []));
    const steps = new Set(links.flatMap((link) => link.steps));
    return steps.size > 0 ? new Lineage(this, [...steps]) : this;
  }
}

/** The code that a promise or another asynchronous resource runs. */
interface Stretch {
  lineage: Lineage;
  /** The promise that it follows, until its lineage includes that promise's. */
  awaits?: Resource | undefined;
  /** The group that was being built when it was scheduled. */
  scheduledIn?: Group | undefined;
  /** The group of the newest promise that it has created and not settled. */
  building?: Group | undefined;
}

/** A new promise and those that were followed right after it. This is how `Promise.all` and its relatives look. */
interface Group {
  promise: object;
  members: Resource[];
  outer: Group | undefined;
}

// Node also keeps its contexts in properties of the resources, because a WeakMap is ten times as slow.
const STRETCH = Symbol("quorate.stretch");
const SETTLED = Symbol("quorate.settled");

interface Resource {
  [STRETCH]?: Stretch;
  /** The lineage of the code that has settled a promise. */
  [SETTLED]?: Lineage;
}

function current(): Stretch | undefined {
  const stretch = (executionAsyncResource() as Resource)[STRETCH];
  if (stretch?.awaits) {
    stretch.lineage = stretch.lineage.join([stretch.awaits[SETTLED]]);
    stretch.awaits = undefined;
  }
  return stretch?.lineage.root.hasEnded ? undefined : stretch;
}

const resources = createHook({
  init(_id, type, _trigger, resource: Resource) {
    const stretch = type === "PROMISE" ? undefined : current();
    if (stretch) {
      resource[STRETCH] = { lineage: stretch.lineage };
    }
  },
});

const promises = {
  init(promise: Resource, awaits: Resource | undefined) {
    const stretch = current();
    if (stretch && awaits) {
      promise[STRETCH] = { lineage: stretch.lineage, awaits, scheduledIn: stretch.building };
      stretch.building?.members.push(awaits);
    } else if (stretch) {
      promise[STRETCH] = { lineage: stretch.lineage };
      stretch.building = { promise, members: [], outer: stretch.building };
    }
  },
  settled(promise: Resource) {
    const stretch = current();
    if (stretch) {
      // A promise settles twice if it is resolved with another one.
      const members = stretch.scheduledIn?.promise === promise ? stretch.scheduledIn.members : [];
      settleAt(promise, stretch.lineage.join([promise, ...members].map((one) => one[SETTLED])));
      if (stretch.building?.promise === promise) {
        stretch.building = stretch.building.outer;
      }
    }
  },
};

let users = 0;
let stopPromises: () => void;

/** Enables the hooks until each call has had its `stopFollowing`. */
export function startFollowing(): void {
  if (users++ === 0) {
    resources.enable();
    stopPromises = promiseHooks.createHook(promises as HookCallbacks) as () => void;
  }
}

export function stopFollowing(root: Lineage): void {
  root.hasEnded = true;
  if (--users === 0) {
    resources.disable();
    stopPromises();
  }
}

/** Runs a callback at the beginning of a lineage. */
export function runAt<T>(root: Lineage, callback: () => T): T {
  const resource = new AsyncResource("quorate.callback");
  (resource as Resource)[STRETCH] = { lineage: root };
  return resource.runInAsyncScope(callback);
}

/** True if the running code descends from the root. */
export function isWithin(root: Lineage): boolean {
  return current()?.lineage.root === root;
}

/** Adds a call to the lineage of the running code, which must have one. */
export function extend<Step>(steps: Step[]): Lineage<Step> {
  const stretch = current()!;
  return (stretch.lineage = new Lineage(stretch.lineage as Lineage<Step>, steps, stretch));
}

/** Replaces what the code learns that awaits a promise, which must have just settled. */
export function settleAt(promise: object, lineage: Lineage): void {
  Reflect.set(promise, SETTLED, lineage); // It ignores a frozen promise.
}
