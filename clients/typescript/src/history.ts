// Finds concurrent work in a callback whose result may be that of no serial order.
//
// JavaScript does not name the pieces of concurrent work, but the asynchronous context carries a piece's last step
// across an await. The steps therefore form a tree, and the path from a step to the root is its lineage. A lineage
// lacks the later steps of an awaited function. It includes the first steps of the pieces that began just before.
import { afterTurn } from "./turns.js";

/** How a step uses a key. A change, such as an increment, builds on the value. An overwrite replaces it. */
export interface Access {
  kind: "read" | "change" | "overwrite";
  keyspace: string;
  /** It is undefined for a DynamoDB item until the transaction knows the key attributes of its table. */
  readonly key: string | undefined;
  /** The field of a hash, if the step leaves the others alone. */
  field?: string | undefined;
  /** What an overwrite stores, if that is known. */
  value?: unknown;
}

export interface Step {
  readonly parent: Step | undefined;
  readonly accesses: readonly Access[];
  /** Steps with no await between them share a stretch. */
  readonly stretch: object;
  /** How often the lineage has waited for something other than a read. */
  readonly waits: number;
  /** The number of steps that had taken effect when this one began. */
  readonly began: number;
  /** The lineage has probably awaited this many of the first steps, because it continued right after another one. */
  readonly awaited: number;
  /** Its place among the steps that have taken effect. A read takes effect when the callback gets its answer. */
  time: number;
}

interface Turn {
  /** True if it began with the answer to a read. */
  answers: boolean;
  last?: Step;
}

export class History {
  readonly #done: Step[] = [];
  #turn: Turn | undefined;
  #stretch: object | undefined;

  /** Creates a step, or without a parent the root. */
  begin(parent: Step | undefined, accesses: readonly Access[]): Step {
    if (!this.#stretch) {
      this.#stretch = {};
      void Promise.resolve().then(() => (this.#stretch = undefined));
    }
    const [turn, stretch] = [this.#currentTurn(), this.#stretch];
    const waits = parent ? parent.waits + Number(parent.stretch !== stretch && !turn.answers) : 0;
    const began = this.#done.length;
    const follows = turn.last && turn.last !== parent && !lineageOf(parent).includes(turn.last);
    const awaited = follows ? began : (parent?.awaited ?? 0);
    return { parent, accesses, stretch, waits, began, awaited, time: Infinity };
  }

  /** Records that a step takes effect now. Returns the access that concurrent work has disturbed, if there is one. */
  apply(step: Step): Access | undefined {
    const disturbed = this.#overtaken(step) ?? this.#interleaved(step) ?? this.#outdated(step);
    step.time = this.#done.push(step) - 1;
    const turn = this.#currentTurn();
    turn.last = step;
    turn.answers ||= step.accesses.some(isRead);
    return disturbed;
  }

  #currentTurn(): Turn {
    if (!this.#turn) {
      this.#turn = { answers: false };
      afterTurn(() => (this.#turn = undefined));
    }
    return this.#turn;
  }

  /** Looks for a write that followed this read at once. The program may want the value before it, or after it. */
  #overtaken(step: Step): Access | undefined {
    const write = this.#done.slice(step.began).find((one) => one.stretch === step.stretch && conflictOf(step, one));
    return write && conflictOf(step, write);
  }

  /** Looks for a step of another piece that conflicts with an earlier step of this piece. */
  #interleaved(step: Step): Access | undefined {
    const { time = 0, began } = step.parent ?? {};
    const others = this.#done.slice(time === Infinity ? began : time + 1); // The parent has checked the earlier ones.
    const lineage = others.length > 0 ? lineageOf(step) : [];
    const places = new Map(lineage.map((one, place) => [one, place]));
    for (const other of others.filter((one) => !places.has(one))) {
      let branch = other;
      while (!places.has(branch.parent!)) {
        branch = branch.parent!;
      }
      // The steps before the fork belong to both pieces, unless the other piece began in their stretch.
      const fork = places.get(branch.parent!)!;
      for (const [place, own] of lineage.entries()) {
        if (place >= fork && own.stretch !== branch.stretch) {
          break;
        }
        const access = own.time < other.time && conflictOf(own, other);
        if (access) {
          return access;
        }
      }
    }
    return undefined;
  }

  /**
   * Covers the pieces that begin with a wait, which look like functions that this piece has awaited. A write is refused
   * only if it conflicts with such work, and that work has also changed what this piece had read.
   */
  #outdated(step: Step): Access | undefined {
    const late = this.#done.slice(step.awaited).filter((other) => other.waits > 0);
    if (late.length === 0 || step.accesses.every(isRead)) {
      return undefined;
    }
    const lineage = new Set(lineageOf(step));
    const others = late.filter((other) => !lineage.has(other));
    if (!others.some((other) => conflictOf(step, other))) {
      return undefined;
    }
    for (const other of others) {
      const read = [...lineage].find((own) => own.accesses.some(isRead) && conflictOf(own, other));
      if (read && read.time < other.time && read.waits < other.waits) {
        return conflictOf(read, other);
      }
    }
    return undefined;
  }
}

function isRead({ kind }: Access): boolean {
  return kind === "read";
}

function conflictOf(step: Step, other: Step): Access | undefined {
  return step.accesses.find((one) => other.accesses.some((its) => conflict(one, its)));
}

function lineageOf(step: Step | undefined): Step[] {
  const lineage = [];
  for (let one = step; one; one = one.parent) {
    lineage.push(one);
  }
  return lineage;
}

function conflict(left: Access, right: Access): boolean {
  const commute = left.kind === right.kind
    && (left.kind !== "overwrite" || (left.value !== undefined && left.value === right.value));
  return !commute && left.keyspace === right.keyspace && left.key !== undefined && left.key === right.key
    && (left.field === undefined || right.field === undefined || left.field === right.field);
}
