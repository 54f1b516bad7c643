// Keeps a list as current as the store.
import { useEffect, useRef } from "preact/hooks";
import { holds, type Rows } from "./aim.ts";
import { num } from "./api.ts";
import { report } from "./cluster.ts";

const restFactor = 4; // a list that is slow to load rests so many times as long

/**
 * useFollow calls refresh when the revision of the store has changed, at most once in `every` milliseconds.
 * refresh returns false if the list is not current afterwards. Then it is called again. While the user aims at
 * the rows, the list waits.
 */
export function useFollow(rows: Rows, refresh: (rows: Rows) => Promise<boolean>, every = 500): void {
  const latest = useRef(refresh);
  latest.current = refresh;
  useEffect(() => {
    const revision = () => num(report.peek()?.revision);
    let seen = revision();
    let open = true;
    const look = async () => {
      const [now, began] = [revision(), Date.now()];
      if (now !== seen && !holds(rows) && (await latest.current(rows).catch(() => false))) seen = now;
      if (open) timer = setTimeout(look, Math.max(every, restFactor * (Date.now() - began)));
    };
    let timer = setTimeout(look, every);
    return () => {
      open = false;
      clearTimeout(timer);
    };
  }, []);
}
