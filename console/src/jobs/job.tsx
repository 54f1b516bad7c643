// The one way to run a long operation: it shows its progress, can be stopped, and ends with its counts.
import { signal } from "@preact/signals";
import { useEffect, useLayoutEffect, useState } from "preact/hooks";
import { refreshCluster, report } from "../cluster.ts";
import { count } from "../format.ts";
import { Dialog, dropNote, tell } from "../parts/dialog.tsx";
import { type Action, explain } from "../parts/small.tsx";
import { t } from "../texts/texts.ts";
import { useUnsaved } from "../unsaved.ts";
import { newMark } from "./mark.ts";
import { Tally } from "./tally.ts";

export type Kind = keyof typeof t.jobDone;

const running = signal<{ title: string; kind: Kind | "export"; tally: Tally } | undefined>(undefined);
const ended = signal<{ title: string; kind: Kind; tally: Tally; action?: Action } | undefined>(undefined);

/** runJob gives work a tally to fill. An error of work ends the operation, and is noted in the tally. */
export async function runJob(
  title: string,
  kind: Kind | "export",
  total: number,
  work: (tally: Tally) => Promise<void>,
): Promise<Tally> {
  const tally = new Tally(total, newMark(kind));
  dropNote(); // the success of an earlier operation would pass for that of this one
  running.value = { title, kind, tally };
  try {
    await work(tally);
  } catch (e) {
    tally.error = explain(e);
  }
  running.value = undefined;
  refreshCluster(); // the lists follow its revision
  return tally;
}

/** showCounts needs only a note if each key is done. Other counts stay until the user has closed them. */
export function showCounts(title: string, kind: Kind, tally: Tally, action?: Action): void {
  if (tally.complete) tell(headline(kind, tally), action);
  else ended.value = { title, kind, tally, action };
}

const headline = (kind: Kind, tally: Tally) => `${t.jobDone[kind]}${t.ofKeys(count(tally.done), count(tally.total))}`;

export function Counts({ kind, of }: { kind: Kind; of: Tally }) {
  const unfinished = of.notTried + of.unknown > 0;
  return (
    <ul class="plain counts">
      <li data-count="done">
        <b>{headline(kind, of)}</b>
      </li>
      {[...of.left].map(([why, keys]) => (
        <li key={why} data-count="left">
          {t.leftBecause(count(keys), t.reasons[why])}
        </li>
      ))}
      {of.unknown > 0 && <li data-count="unknown">{t.unknownKeys(count(of.unknown))}</li>}
      {of.notTried > 0 && <li data-count="not-tried">{t.notTried(count(of.notTried))}</li>}
      {of.error && <li class="bad">{of.error}</li>}
      {unfinished && of.stopped && <li>{t.youStopped}</li>}
      {unfinished && <li>{of.repeatable ? t.doTheRest : t.notRepeatable}</li>}
    </ul>
  );
}

const storageName = "cairn-last-job";

/** The end of a session takes the frame away, and loads the page again. The counts go along, without any name. */
function keepCounts(): void {
  const job = running.peek() ?? ended.peek();
  if (!job || job.kind === "export") return;
  // Until then, the operation can get more answers.
  addEventListener("pagehide", () => sessionStorage.setItem(storageName, `${job.kind} ${job.tally.numbers}`));
}

function showKeptCounts(): void {
  const [kind, numbers] = sessionStorage.getItem(storageName)?.split(" ") ?? [];
  sessionStorage.removeItem(storageName);
  if (numbers) ended.value = { title: t.lastJob, kind: kind as Kind, tally: Tally.of(numbers) };
}

/** Jobs stands in the frame: "back" in the browser does not hide an operation. */
export function Jobs() {
  useLayoutEffect(() => keepCounts, []);
  const isAdmitted = report.value !== undefined;
  useEffect(() => {
    if (isAdmitted) showKeptCounts();
  }, [isAdmitted]);
  if (running.value) return <Progress {...running.value} />;
  if (!ended.value) return null;
  const { title, kind, tally, action } = ended.value;
  const close = () => (ended.value = undefined);
  const act = () => {
    close();
    action?.run();
  };
  return (
    <Dialog title={title} changes onClose={close}>
      <div role="status">
        <Counts kind={kind} of={tally} />
      </div>
      <footer>
        {action && (
          <button type="button" onClick={act}>
            {action.name}
          </button>
        )}
        <button type="button" class="main" onClick={close}>
          {t.close}
        </button>
      </footer>
    </Dialog>
  );
}

const drawEvery = 200; // milliseconds

function Progress({ title, tally }: { title: string; tally: Tally }) {
  const [, draw] = useState({});
  useUnsaved(true);
  useEffect(() => {
    const timer = setInterval(() => draw({}), drawEvery);
    return () => clearInterval(timer);
  }, []);
  const stop = () => {
    tally.stopped = true;
    draw({});
  };
  const handled = tally.total - tally.notTried;
  return (
    <Dialog title={title} changes onClose={stop}>
      <progress max={tally.total} value={handled} aria-label={title} />
      <footer class="between">
        <span>{tally.stopped ? t.stopping : t.ofKeys(count(handled), count(tally.total))}</span>
        <button type="button" disabled={tally.stopped} onClick={stop}>
          {t.stop}
        </button>
      </footer>
    </Dialog>
  );
}
