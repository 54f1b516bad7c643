// What has become of the keys of a long operation. Each key is in exactly one count.
import type { Reason } from "../undo/planner.ts";

export type Why = Reason | "exists" | "had-lease" | "refused";

export class Tally {
  done = 0;
  left = new Map<Why, number>();
  /** Keys of a request that got no answer. */
  unknown = 0;
  /** The user has pressed Stop. The request that is on its way still ends, so that its keys have a count. */
  stopped = false;
  /** What has ended the operation, or why the cluster has refused a key. */
  error = "";
  /** The same operation would do the rest, and nothing else. */
  repeatable = true;

  constructor(readonly total: number) {}

  leave(why: Why, keys = 1): void {
    if (keys !== 0) this.left.set(why, (this.left.get(why) ?? 0) + keys);
  }

  get notTried(): number {
    return [...this.left.values()].reduce((n, keys) => n - keys, this.total - this.done - this.unknown);
  }

  get complete(): boolean {
    return this.done === this.total && !this.error;
  }
}
