import { useEffect, useState } from "../view.js";

const Pause = 2000; // ms

/**
 * Calls `load` after each `pause` and whenever `reloads` changes, and returns { value, error }. A temporary failure
 * keeps the last value. Polling stops while the keyspace requires a login. With `isOnce`, it only repeats a load
 * that has failed temporarily.
 */
export function usePolled(load, subject, reloads, isOnce = false, pause = Pause) {
  const id = JSON.stringify(subject);
  const [seen, setSeen] = useState({});
  useEffect(() => {
    let timer = 0;
    let isOver = false;
    const poll = async () => {
      const next = document.hidden ? null : await load().then((value) => ({ value }), (error) => ({ error }));
      if (isOver) return;
      const keeps = (last) => last.id === id && !(next.error?.status < 500);
      if (next) setSeen((last) => ({ id, value: keeps(last) ? last.value : undefined, ...next }));
      const isFinal = isOnce && next && (!next.error || next.error.status < 500);
      if (!isFinal && !next?.error?.login) timer = setTimeout(poll, pause);
    };
    poll();
    return () => {
      isOver = true;
      clearTimeout(timer);
    };
  }, [id, reloads]);
  return seen.id === id ? seen : {};
}
