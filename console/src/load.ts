// Loading of data for a view: the newest request wins, old data stays while new data is on its way, and a
// hidden tab asks for nothing.
import { useEffect, useRef, useState } from "preact/hooks";
import type { CallError } from "./api.ts";

export interface Loaded<T> {
  data?: T;
  error?: CallError; // of the last request; data may still be there, unless the member refuses it
  at: number; // when data arrived, in milliseconds
  refresh: () => void;
}

/** useLoad calls load when one of deps changes, and then every so many milliseconds, if every is set. */
export function useLoad<T>(load: (signal: AbortSignal) => Promise<T>, deps: unknown[], every = 0): Loaded<T> {
  const [state, setState] = useState<Omit<Loaded<T>, "refresh">>({ at: 0 });
  const again = useRef(() => {});
  useEffect(() => {
    const stop = new AbortController();
    let timer = 0;
    const run = async () => {
      clearTimeout(timer);
      try {
        const data = await load(stop.signal);
        if (!stop.signal.aborted) setState({ data, at: Date.now() });
      } catch (e) {
        const error = e as CallError;
        if (!stop.signal.aborted) setState((old) => (error.denied ? { error, at: 0 } : { ...old, error }));
      }
      if (every > 0 && !stop.signal.aborted && !document.hidden) timer = window.setTimeout(run, every);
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
  return { ...state, refresh: () => again.current() };
}
