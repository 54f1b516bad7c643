// Calls of the member's planner, which is that of `cairn undo`. The console writes no old value by itself.
import { call } from "../api.ts";
import { type Bytes, toBase64 } from "../bytes.ts";

/** ObjectName names an object of Kubernetes. */
export interface ObjectName {
  kind: string;
  namespace?: string;
  name: string;
}

export const pathOf = (o: ObjectName) => (o.namespace ? `${o.namespace}/${o.name}` : o.name);

/** Kinds counts the keys of a change. */
export interface Kinds {
  added: number;
  changed: number;
  deleted: number;
}

/** Run is one change: the requests that their sender has marked as one, a single request, or a loop of deletions. */
export interface Run extends Kinds {
  first: number;
  last: number;
  revisions: string;
  time: number; // 0 if it is not known
  user: string;
  other_user?: boolean; // whose name the user may not see
  command?: string; // that has marked the change
  leased?: boolean; // it has deleted keys of one lease
  requests: number;
  parts?: (Kinds & { revision: number; prefix: string })[]; // the newest requests of a loop
  keys: number;
  key: string; // one of them, in base64
  partial?: boolean; // it may have begun earlier
  repeats?: number; // earlier writes of the same keys that are not listed
  object?: ObjectName; // of key
  subjects: { key: string; object?: ObjectName }[]; // the first few keys that somebody has named in a request
  folder?: string; // that has all keys, in base64
  release?: string; // set for a helm uninstall
}

export interface Timeline {
  runs: Run[]; // the newest first
  after: number; // the search has covered the changes after this revision
  more: boolean; // a deeper search may find older runs
  prefix?: string; // of the runs, if the user has typed the name of an object in place of a prefix
  offered?: string; // the revisions that cairn undo would offer, too
  no_users?: boolean; // the members have not told all users in time
}

/** Target is the state at a revision, or the state without some revisions, such as "5-9,12". */
export type Target = { at: number; revisions?: undefined } | { at?: undefined; revisions: string };

export type Reason =
  | "lease-ended"
  | "changed-later"
  | "lock"
  | "instance"
  | "claim"
  | "finished"
  | "no-setting"
  | "leased"
  | "released"
  | "last-copy"
  | "harmful"
  | "denied"
  | "unchanged";

export interface Value {
  bytes: string; // base64; only the beginning of a long value
  size: number;
  revision: number;
  created: number;
}

/** Step is what an undo does to one key. */
export interface Step {
  key: string; // base64
  action: "bring-back" | "reset" | "delete";
  left?: Reason; // why the key is left alone
  old?: Value;
  now?: Value;
  leased?: boolean;
  origin?: string; // base64: the key from which the present value was moved
  object?: ObjectName;
  diff?: string[]; // of an object that exists at both moments
}

/** Outside is what the changes that a plan takes back have done beyond its prefix. */
export interface Outside {
  keys: number;
  deleted: number; // among the keys
  example: string; // one of them, in base64
  folder: string; // that has all of them, in base64
  revisions: string;
  unchecked: boolean; // the member could not read all changes
  both?: string; // a prefix with both sides of the change, in base64, if the user may read it
}

export interface Preview {
  steps: Step[];
  revision: number;
  revisions?: string; // those of the target, with the rest of their changes
  partial?: boolean; // the members have forgotten the start of a change
  too_large?: boolean; // for the console; steps is empty
  findings?: string[]; // of the checks for Kubernetes, in English
  command?: string; // set if the whole plan needs a pause of the controllers
  outside?: Outside; // set if the plan covers only a part of a change
}

export interface Outcome {
  written: number;
  unsure?: number; // may be written, too
  unchecked?: boolean; // the controllers of Kubernetes have yet to see the objects
  revisions: string; // of the writes
  left: Partial<Record<Reason, number>>;
  missing?: number; // written, and gone again at the check
  findings?: string[];
  error?: string; // what has stopped the writes
}

const patience = 70_000; // the member gives up after a minute
const ask = <T>(route: string, prefix: Bytes, body: object, signal?: AbortSignal) =>
  call<T>(`ui/undo/${route}`, { prefix: toBase64(prefix), ...body }, signal, patience);

export const timelineOf = (prefix: Bytes, depth: number, signal: AbortSignal) =>
  ask<Timeline>("runs", prefix, { depth }, signal);

export const previewOf = (prefix: Bytes, target: Target, signal: AbortSignal) =>
  ask<Preview>("preview", prefix, target, signal);

/** previewOfKey has whole values. */
export const previewOfKey = (key: Bytes, target: Target, signal: AbortSignal) =>
  ask<Preview>("preview", key, { ...target, exact: true }, signal);

/** apply carries out the ticked steps of a preview. It names the keys that the preview would have left alone. */
export function apply(prefix: Bytes, target: Target, seen: number, ticked: Step[], mark: string): Promise<Outcome> {
  const keys = ticked.filter((s) => !s.left).map((s) => s.key);
  const named = ticked.filter((s) => s.left).map((s) => s.key);
  return ask("apply", prefix, { ...target, seen, keys, named, mark });
}

export const applyToKey = (key: Bytes, target: Target, seen: number) =>
  ask<Outcome>("apply", key, { ...target, seen, exact: true });
