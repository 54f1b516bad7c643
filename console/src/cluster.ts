// What every page knows of the cluster, and whether the user may change it.
import { computed, effect, signal } from "@preact/signals";
import { CallError, inspect, needsLogin, setToken, token } from "./api.ts";
import { type Bytes, range, toBase64 } from "./bytes.ts";
import { type Rights, covers, overlaps } from "./rights.ts";
import type { AccessAnswer, ClusterReport } from "./types.ts";

/** settings are in the page itself: they are known before anybody signs in. */
export const settings: { name: string; color: string; edit: boolean; v2: boolean; certificates: boolean } = JSON.parse(
  document.querySelector<HTMLMetaElement>("meta[name=cairn]")!.content,
);

export const report = signal<ClusterReport | undefined>(undefined);
export const rights = signal<Rights | undefined>(undefined);
/** Why the last report did not come, and when the last one came. */
export const trouble = signal<CallError | undefined>(undefined);
export const reportedAt = signal(0);

export const leader = computed(() => report.value?.members?.find((m) => m.leader));
/** leaderless is true if the member answers, but reaches no leader. */
export const leaderless = computed(() => !!report.value && !leader.value);
export const here = computed(() => report.value?.members?.find((m) => m.id === report.value?.member));
export const clusterName = computed(() => report.value?.name || settings.name || "cairn");
export const clusterColor = computed(() => report.value?.color || settings.color || "stone");

const has = (right: (r: Rights) => boolean) => !!rights.value && (rights.value.root || right(rights.value));
export const mayWrite = (key: Bytes) => has((r) => covers(r.writable, { key: toBase64(key) }));
export const mayWriteBelow = (prefix: Bytes) => has((r) => overlaps(r.writable, range(prefix)));
export const mayReadAll = (prefix: Bytes) => has((r) => covers(r.readable, range(prefix)));

const every = 2000;
const lateAfter = 4000;
const retry = () => 500 + Math.random() * 1500;
let timer = 0;

export async function refreshCluster(): Promise<void> {
  clearTimeout(timer);
  // A frozen member keeps the connection open. The call may go on, but the last report no longer counts.
  const late = setTimeout(() => (trouble.value ??= new CallError("the member does not answer", 14)), lateAfter);
  try {
    report.value = await inspect<ClusterReport>("cluster").finally(() => clearTimeout(late));
    reportedAt.value = Date.now();
    trouble.value = undefined;
    if (!report.value.auth_enabled && token.value) setToken(""); // users were switched off
    const root = report.value.root ?? false;
    const { readable = [], writable = [] } = root ? {} : await inspect<AccessAnswer>("access");
    rights.value = { root, readable, writable };
  } catch (e) {
    trouble.value = e as CallError;
  }
  clearTimeout(timer);
  if (!document.hidden && !needsLogin.value) timer = window.setTimeout(refreshCluster, trouble.value ? retry() : every);
}

export function watchCluster(): void {
  document.addEventListener("visibilitychange", () => document.hidden || refreshCluster());
  effect(() => {
    token.value; // a new user sees another cluster
    refreshCluster();
  });
}

// Editing is off until the user switches it on. It ends by itself.
const editFor = 15 * 60_000;
const editUntil = signal(0);
export const editing = computed(() => editUntil.value > 0);
export const mayEdit = computed(() => settings.edit && (report.value?.can_edit ?? false));
let off = 0;

export function setEditing(on: boolean): void {
  clearTimeout(off);
  editUntil.value = on && mayEdit.value ? Date.now() + editFor : 0;
  if (editing.value) off = window.setTimeout(() => setEditing(false), editFor);
}
