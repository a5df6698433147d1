const MIN_PATIENCE = 2;
const MAX_PATIENCE = 64;

/** Finds the number of messages that one transaction can take. */
export class BatchSize {
  current: number;
  #patience = MIN_PATIENCE; // The number of full batches that must commit before the size doubles
  #successes = 0;
  #isTrial = false;

  constructor(readonly max: number) {
    this.current = max;
  }

  succeeded(count: number): void {
    if (count >= this.current) {
      this.#patience = this.#isTrial ? MIN_PATIENCE : this.#patience;
      this.#isTrial = ++this.#successes >= this.#patience && this.current < this.max;
      if (this.#isTrial) {
        this.#resize(Math.min(this.max, 2 * this.current));
      }
    }
  }

  /** A larger size that fails at once has probably met a limit, so the next trial comes later. */
  failed(count: number): void {
    this.#patience = Math.min(MAX_PATIENCE, this.#isTrial ? 2 * this.#patience : this.#patience);
    this.#isTrial = false;
    this.#resize(Math.ceil(count / 2));
  }

  /** Returns to the full size, because a single message has caused the failures. */
  reset(): void {
    [this.#patience, this.#isTrial] = [MIN_PATIENCE, false];
    this.#resize(this.max);
  }

  #resize(size: number): void {
    [this.current, this.#successes] = [size, 0];
  }
}
