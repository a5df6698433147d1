// Finds concurrent work in a callback whose result may be that of no serial order.
import { extend, isWithin, Lineage, settleAt } from "./lineage.js";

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

class Step {
  readonly lineage: Lineage<Step>;
  readonly #followers: Step[] = [];
  #compared: number;

  /** `time` is its place among the steps that have taken effect. */
  constructor(
    readonly accesses: readonly Access[],
    time: number,
    lineageOf: (step: Step) => Lineage<Step>,
  ) {
    [this.lineage, this.#compared] = [lineageOf(this), time + 1];
  }

  /** Returns the later steps that conflict with it. */
  followersIn(done: readonly Step[]): readonly Step[] {
    for (; this.#compared < done.length; this.#compared++) {
      if (conflictOf(this, done[this.#compared]!)) {
        this.#followers.push(done[this.#compared]!);
      }
    }
    return this.#followers;
  }
}

/**
 * A step takes effect when the callback writes, or gets the answer to a read. The methods return the access that
 * concurrent work has disturbed, if there is one. They ignore a step for which a library has lost the context.
 */
export class History {
  readonly root = new Lineage<Step>();
  readonly #done: Step[] = [];
  #isSequential = true; // Each step has had the one before it in its lineage.

  write(accesses: readonly Access[]): Access | undefined {
    return isWithin(this.root)
      ? this.#apply(new Step(accesses, this.#done.length, (step) => extend([step])))
      : undefined;
  }

  /** Returns the function to call when the read's promise has settled. */
  beginRead(accesses: readonly Access[]): (promise: object) => Access | undefined {
    const [call, began] = [isWithin(this.root) && extend<Step>([]), this.#done.length];
    return (promise) => {
      if (call) {
        const step = new Step(accesses, this.#done.length, (own) => new Lineage(call, [own]));
        settleAt(promise, step.lineage);

        // If a write has followed the call at once, the program may want the value before it, or after it.
        const later = this.#done.slice(began);
        const write = later.find((one) => one.lineage.stretch === call.stretch && conflictOf(step, one));
        return write ? conflictOf(step, write) : this.#apply(step);
      }
    };
  }

  /** Looks for a step of concurrent work that conflicts with an earlier step of this piece. */
  #apply(step: Step): Access | undefined {
    const previous = this.#done.at(-1);
    this.#done.push(step);
    this.#isSequential &&= !previous || step.lineage.has(previous);
    if (this.#isSequential) {
      return undefined;
    }
    const past = new Map<Step, Lineage<Step>>(); // Each step, and the link at which this piece has learned of it
    for (let link: Lineage<Step> | undefined = step.lineage; link; link = link.parent) {
      link.steps.forEach((one) => past.set(one, link));
    }
    for (const [own, link] of past) {
      const followers = own.followersIn(this.#done);
      const others = past.size < this.#done.length ? followers.filter((one) => !past.has(one)) : [];

      // A piece may have awaited the work that has outdated its read, for example through a lock.
      const [first] = followers;
      if (first && past.get(first) !== link && own.accesses.some(isRead) && followers.at(-1) === step) {
        others.push(first);
      }
      const other = others.find((one) => !isShared(link, step.lineage, one.lineage));
      if (other) {
        return conflictOf(own, other);
      }
    }
  }
}

/**
 * True if a link of one piece belongs to the work that has also started the other piece. A piece inherits what its
 * elder sibling has written before its first await, so a write just before the other's first call does not count.
 */
function isShared(link: Lineage<Step>, own: Lineage<Step>, other: Lineage<Step>): boolean {
  return link.after(other).length === 0 && (!link.stretch || link.stretch !== other.after(own).at(-1)?.stretch);
}

function isRead({ kind }: Access): boolean {
  return kind === "read";
}

function conflictOf(step: Step, other: Step): Access | undefined {
  return step.accesses.find((one) => other.accesses.some((its) => conflict(one, its)));
}

function conflict(left: Access, right: Access): boolean {
  const commute = left.kind === right.kind
    && (left.kind !== "overwrite" || (left.value !== undefined && left.value === right.value));
  return !commute && left.keyspace === right.keyspace && left.key !== undefined && left.key === right.key
    && (left.field === undefined || right.field === undefined || left.field === right.field);
}
