// What has become of the keys of a long operation. Each key is in exactly one count.
import type { Reason } from "../undo/planner.ts";

export type Why = Reason | "exists" | "had-lease" | "refused";

export class Tally {
  done = 0;
  left = new Map<Why, number>();
  /** Keys of a request that got no answer, or has none yet. */
  unknown = 0;
  /** The user has pressed Stop. The request that is on its way still ends, so that its keys have a count. */
  stopped = false;
  /** What has ended the operation, or why the cluster has refused a key. */
  error = "";
  /** The same operation would do the rest, and nothing else. */
  repeatable = true;

  /** The revisions of its writes, as lists such as "5-9,12". */
  readonly revisions: string[] = [];

  constructor(
    readonly total: number,
    readonly mark = "", // that all its requests have
  ) {}

  leave(why: Why, keys = 1): void {
    if (keys !== 0) this.left.set(why, (this.left.get(why) ?? 0) + keys);
  }

  /** during counts the keys of a request as unknown while it is on its way: the page may end before it. */
  async during<T>(keys: number, request: Promise<T>): Promise<T> {
    this.unknown += keys;
    try {
      return await request;
    } finally {
      this.unknown -= keys;
    }
  }

  /** numbers has no name of a key, so it may outlast the session. */
  get numbers(): string {
    const { total, done, unknown, repeatable } = this;
    return JSON.stringify({ total, done, unknown, repeatable, left: [...this.left] });
  }

  static of(numbers: string): Tally {
    const { left, ...rest } = JSON.parse(numbers);
    return Object.assign(new Tally(0), rest, { left: new Map(left) });
  }

  get notTried(): number {
    return [...this.left.values()].reduce((n, keys) => n - keys, this.total - this.done - this.unknown);
  }

  get complete(): boolean {
    return this.done === this.total && !this.error;
  }
}
