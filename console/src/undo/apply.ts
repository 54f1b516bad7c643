// Carries out the ticked steps of a preview in several requests, so that the user sees progress and can stop.
import { CallError } from "../api.ts";
import type { Bytes } from "../bytes.ts";
import type { Tally } from "../jobs/tally.ts";
import { apply, type Outcome, type Reason, type Step, type Target } from "./planner.ts";

const perRequest = 500; // keys; the member plans again for each request
const electionWithin = 15_000;
const electionPause = 500;

/** Remarks is what the member says about an undo, beside the counts. */
export interface Remarks {
  findings: string[];
  missing: number;
  unchecked: boolean;
}

/** partsOf keeps the order of creation, which queues depend on. The checks for Kubernetes need all objects at once. */
export function partsOf(ticked: Step[]): Step[][] {
  const created = (s: Step) => (s.old ?? s.now)?.created ?? 0;
  const plain = ticked.filter((s) => !s.object).sort((a, b) => created(a) - created(b));
  const parts = [ticked.filter((s) => s.object)];
  for (let i = 0; i < plain.length; i += perRequest) parts.push(plain.slice(i, i + perRequest));
  return parts.filter((part) => part.length > 0);
}

/** An error of the member itself means that it has written nothing. */
const wroteNothing = (e: unknown) => e instanceof CallError && e.fromMember;

export class Undoing {
  readonly remarks: Remarks = { findings: [], missing: 0, unchecked: false };

  constructor(
    private readonly prefix: Bytes,
    private readonly target: Target,
    private readonly seen: number,
  ) {}

  async run(ticked: Step[], tally: Tally): Promise<void> {
    for (const part of partsOf(ticked)) {
      const done = await this.send(part, tally);
      if (!done) return;
      tally.done += done.written;
      tally.unknown += done.unsure ?? 0;
      for (const [why, keys] of Object.entries(done.left)) tally.leave(why as Reason, keys);
      if (done.revisions) tally.revisions.push(done.revisions);
      this.remarks.findings.push(...(done.findings ?? []));
      this.remarks.missing += done.missing ?? 0;
      this.remarks.unchecked ||= !!done.unchecked;
      if (done.error) throw new Error(done.error);
    }
  }

  /** send waits for the end of an election. It returns nothing after a Stop. */
  private async send(part: Step[], tally: Tally): Promise<Outcome | undefined> {
    for (const end = Date.now() + electionWithin; !tally.stopped;) {
      try {
        return await tally.during(part.length, apply(this.prefix, this.target, this.seen, part, tally.mark));
      } catch (e) {
        if (!wroteNothing(e)) tally.unknown += part.length;
        if (!wroteNothing(e) || !(e as CallError).unreachable || Date.now() > end) throw e;
      }
      await new Promise((go) => setTimeout(go, electionPause));
    }
    return undefined;
  }
}
