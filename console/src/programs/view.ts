// The member's view of services, jobs and queues: package overview in Go. It makes all decisions, and the pages only
// order and show them. Times are those of RFC 3339.
import { CallError, type Int64, inspect, num } from "../api.ts";
import { type Bytes, range } from "../bytes.ts";

export const mostGroups = 500; // that a member returns

export interface Listing {
  addresses: string[];
  layout: string;
  metadata?: Record<string, string>;
  lease?: Int64;
  ttl?: Int64;
  left?: Int64;
  owner?: string;
}

export interface Instance {
  address: string;
  listed: boolean;
  key?: string;
  mark?: string;
  state: string;
  listing?: Listing;
  drainable?: boolean;
  reason?: string;
  cause?: string;
  lost: boolean;
  machine?: string;
  since?: string;
  settings_revision?: number;
  wanted_revision?: number;
  step?: string;
}

export interface Service {
  name: string;
  instances: Instance[];
  listed: number;
  lost: number;
  marks?: { key: string; address: string }[];
  omitted?: number;
  ambiguous?: boolean;
  rollout?: { stable_revision: number; target_revision: number };
  halt?: Halt;
}

export interface Halt {
  reason: string;
  cause: string;
  revision: number;
  prefixes?: string[];
  instance: string;
  machine: string;
  held: number;
}

export interface Job {
  name: string;
  machine: string;
  holder?: string; // the key of its lock
  started: string;
  ended?: string;
  result: string;
  period_seconds?: number;
  schedule?: string; // a line of a crontab, in the place of a period
  last_failure?: string;
  last_success?: string;
  failed: boolean;
  overdue: boolean;
  hangs: boolean;
}

export interface Queue {
  name: string;
  waiting: number;
  taken: number;
  backoff: number;
  failed: number;
  oldest?: string;
  paused: boolean;
  paused_since?: string;
}

export interface Task {
  id: string;
  added?: string;
  state: "waiting" | "taken" | "paused" | "failed";
  text?: string; // the begin of its value, unless that is very large
  attempts: number;
  claim?: { worker?: string; time?: string };
  last_failure?: { worker?: string; time?: string; attempt?: number; cause?: string };
}

export interface Problem {
  kind: string;
  name: string;
  count: number;
}

export interface Report {
  services: Service[];
  jobs: Job[];
  queues: Queue[];
  problems: Problem[] | null;
}

interface OverviewPage {
  report?: string;
  tasks?: string;
  unknown?: string;
  more?: boolean;
  restricted?: boolean;
  partial_queues?: string[];
  now?: Int64;
}

export interface View extends Omit<OverviewPage, "report" | "tasks" | "now"> {
  report?: Report; // missing if the member does not know
  tasks?: Task[];
  now: number; // milliseconds, by the clock of the member
}

export async function askView(request: object, signal: AbortSignal): Promise<View> {
  const page = await inspect<OverviewPage>("overview", request, signal);
  const parsed = (text?: string) => (text ? JSON.parse(text) : undefined);
  return { ...page, report: parsed(page.report), tasks: parsed(page.tasks), now: num(page.now) };
}

export interface ServicesView {
  services: Service[];
  troubled: Set<string>;
  more?: boolean;
  doubt?: string;
}

export async function askServices(prefix: Bytes, signal?: AbortSignal): Promise<ServicesView> {
  type Page = { report?: string; more?: boolean; doubt?: string };
  const request = { ...range(prefix), limit: mostGroups, report: true };
  const { report, more, doubt } = await inspect<Page>("services", request, signal);
  if (!report) throw new CallError("the member has sent no report of the services", 12);
  const parsed: Report = JSON.parse(report);
  return { services: parsed.services, troubled: troubledIn(parsed), more, doubt };
}

export const troubledIn = (report?: Report) => new Set(report?.problems?.map((p) => p.name));

/** byRank keeps the order within a rank. */
export const byRank = <T>(all: T[], rank: (one: T) => number): T[] => [...all].sort((a, b) => rank(a) - rank(b));
