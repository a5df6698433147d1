// A turn is one callback of the event loop, together with all promise continuations that follow from it.
import { promiseHooks } from "node:v8";

/** Runs the action after the current turn, but before Node reports the turn's unhandled rejections. */
export function afterTurn(action: () => void): void {
  void Promise.resolve().then(() => process.nextTick(action));
}

export function markHandled(promise: Promise<unknown>): void {
  promise.catch(() => undefined);
}

/** Marks as handled each promise that settles in the rest of this turn while `isOwn` is true. */
export function handleRejections(isOwn: () => boolean): void {
  const settled: Promise<unknown>[] = [];
  const stop = promiseHooks.onSettled((promise) => void (isOwn() && settled.push(promise)));
  afterTurn(() => {
    stop();
    settled.forEach(markHandled);
  });
}
