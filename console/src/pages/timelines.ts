// The last hour or day of the members, in the form that charts need. All times are Unix times in seconds.
import type { Happening, Timeline } from "../types.ts";

const fewestSteps = 18;

export type Measure = Exclude<keyof Timeline, "member" | "ends">;
/** Point has null for a duration if nothing was measured. */
export type Point = Record<Measure, number | null>;

export interface Timelines {
  step: number;
  length: number;
  /** The end of each step, without gaps. A young cluster has less than the length. */
  times: number[];
  /** The points of each member, by its ID and their time. */
  members: Map<string, Map<number, Point>>;
}

export const noHour: Timelines = { step: 10, length: 3600, times: [], members: new Map() };
export const noDay: Timelines = { ...noHour, step: 300, length: 86_400 };

/** extend adds an answer to what the page knows. So a member that has failed keeps its line. */
export function extend(old: Timelines, timelines: Timeline[]): Timelines {
  if (timelines.length === 0) return old;
  const { step, length } = old;
  const members = new Map([...old.members].map(([id, points]) => [id, new Map(points)]));
  for (const line of timelines) {
    const points = members.get(line.member) ?? new Map<number, Point>();
    members.set(line.member, points);
    for (const [i, end] of line.ends.entries()) {
      points.set(Number(end), {
        reads: line.reads[i],
        writes: line.writes[i],
        read_p99: line.read_p99[i] || null,
        write_p99: line.write_p99[i] || null,
        sync_p99: line.sync_p99[i] || null,
        db_size: Number(line.db_size[i]),
        failed: line.failed?.[i] ?? null,
        cpu: line.cpu?.[i] ?? null,
        memory: Number(line.memory?.[i]) || null,
      });
    }
  }
  const last = Math.max(...timelines.map((line) => Number(line.ends.at(-1))));
  let first = last - fewestSteps * step;
  for (const [id, points] of members) {
    for (const time of points.keys()) {
      if (time <= last - length || time > last) points.delete(time);
      else first = Math.min(first, time - step);
    }
    if (points.size === 0) members.delete(id);
  }
  return { ...old, members, times: Array.from({ length: (last - first) / step + 1 }, (_, i) => first + i * step) };
}

/** newest returns the present point of a member. Members end a step up to a second apart. */
export function newest(h: Timelines, member: string): Point | undefined {
  const points = h.members.get(member);
  const last = h.times.at(-1) ?? 0;
  return points?.get(last) ?? points?.get(last - h.step);
}

/** Period is the moment of an election, or the time in which an alarm was on. */
export interface Period {
  kind: "election" | "alarm";
  from: number;
  to: number;
  cause: Happening;
}

/** periods returns what a chart of these times marks. happenings has the newest first; alarms are on now. */
export function periods(happenings: Happening[], alarms: string[], times: number[]): Period[] {
  const [first, last] = [times[0], times[times.length - 1]];
  const found: Period[] = [];
  const ends = new Map(alarms.map((alarm) => [alarm, last]));
  const begun = new Set<string>(); // of the ends; a member that lags reports a begin once more
  for (const cause of happenings) {
    const from = Math.min(last, Number(cause.time) / 1000);
    const alarm = cause.values?.alarm ?? "";
    if (cause.code === "election") found.push({ kind: "election", from, to: from, cause });
    else if (cause.code === "alarm-ended") {
      ends.set(alarm, from);
      begun.delete(alarm);
    } else if (cause.code === "alarm") {
      found.push({ kind: "alarm", from, to: ends.get(alarm) ?? from, cause });
      begun.add(alarm);
    }
  }
  // These began before the members started.
  for (const [alarm, to] of ends) {
    if (begun.has(alarm)) continue;
    found.push({ kind: "alarm", from: first, to, cause: { code: "alarm", what: `alarm ${alarm}`, values: { alarm } } });
  }
  return found.filter((p) => p.to >= first).map((p) => ({ ...p, from: Math.max(first, p.from) }));
}
