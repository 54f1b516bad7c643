// Loading of data for a view: the newest request wins, old data stays while new data is on its way, and a
// hidden tab asks for nothing.
import { useEffect, useRef, useState } from "preact/hooks";
import { holds, type Rows } from "./aim.ts";
import type { CallError } from "./api.ts";

export interface Loaded<T> {
  data?: T;
  error?: CallError; // of the last request; data may still be there, unless the member refuses it
  at: number; // when data arrived, in milliseconds
  /** refresh returns whether new data has come. */
  refresh: () => Promise<boolean>;
  /** follow is refresh for the changes of others. It drops its answer while the user aims at a row. */
  follow: (rows: Rows) => Promise<boolean>;
}

const retryAfter = 3000; // milliseconds, while the member or the quorum is gone

/** useLoad calls load when one of deps changes, and then every so many milliseconds, if every is set. */
export function useLoad<T>(load: (signal: AbortSignal) => Promise<T>, deps: unknown[], every = 0): Loaded<T> {
  const [state, setState] = useState<Omit<Loaded<T>, "refresh" | "follow">>({ at: 0 });
  const again = useRef(async (_?: Rows) => false);
  const latest = useRef(load);
  latest.current = load;
  useEffect(() => {
    const stop = new AbortController();
    let timer = 0;
    let asked = 0;
    let isOwed = false; // the user waits for an answer, and a newer request must not take it away
    const run = async (rows?: Rows) => {
      clearTimeout(timer);
      const own = ++asked;
      isOwed ||= !rows;
      const isNewest = () => own === asked && !stop.signal.aborted;
      let error: CallError | undefined;
      let isHeld = false;
      try {
        const data = await latest.current(stop.signal);
        isHeld = !!rows && !isOwed && holds(rows);
        if (isNewest() && !isHeld) setState({ data, at: Date.now() });
      } catch (e) {
        error = e as CallError;
        if (isNewest()) setState((old) => (error?.denied ? { error, at: 0 } : { ...old, error }));
      }
      if (isNewest()) isOwed = false;
      const pause = every || (error?.unreachable ? retryAfter : 0);
      if (pause > 0 && isNewest() && !document.hidden)
        timer = window.setTimeout(() => run(every > 0 ? "table" : undefined), pause);
      return !error && !isHeld;
    };
    const seen = () => {
      if (!document.hidden && every > 0) run();
    };
    again.current = run;
    setState({ at: 0 });
    run();
    document.addEventListener("visibilitychange", seen);
    return () => {
      stop.abort();
      clearTimeout(timer);
      document.removeEventListener("visibilitychange", seen);
    };
  }, deps);
  return { ...state, refresh: () => again.current(), follow: (rows) => again.current(rows) };
}
