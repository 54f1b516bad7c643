// Changes of one member. Each one asks first, and the question names the cluster.
import { signal } from "@preact/signals";
import { call, callWith } from "../api.ts";
import { show } from "../bytes.ts";
import { editing, refreshCluster, report } from "../cluster.ts";
import { ask, tell } from "../parts/dialog.tsx";
import { tellNotChanged } from "../parts/form.tsx";
import type { Action } from "../parts/small.tsx";
import { t } from "../texts/texts.ts";
import type { ClusterReport, Member } from "../types.ts";
import { joining } from "./joining.ts";

/** adding is set while the form for a new member is open. old is the member that it replaces. */
export const adding = signal<{ old?: Member } | undefined>(undefined);

/** leaving is set while the page says how to remove the member that serves it. */
export const leaving = signal<Member | undefined>(undefined);

export const mayChange = (r: ClusterReport) => editing.value && !!r.root;
/** joinsAs returns the name that the user has given to a member which has not started. */
export function joinsAs(m: Member): string {
  const { id, name = "" } = joining();
  return !m.name && id === m.id ? show(name) : "";
}
export const nameOf = (m: Member) => m.name || joinsAs(m) || m.id;
const idOf = (m: Member) => BigInt(`0x${m.id}`).toString();

const settleWithin = 15_000;

/**
 * onceWell repeats a refused change: a member must be connected for 5 s before the others count it. While another
 * member than the one that leaves is down, the refusal is final.
 */
export async function onceWell<T>(send: () => Promise<T>, wanted = () => true, leaves?: Member): Promise<T> {
  const isOneDown = () => report.value?.members?.some((m) => m.error && !m.learner && m.id !== leaves?.id);
  for (const end = Date.now() + settleWithin; ;) {
    try {
      return await send();
    } catch (e) {
      if (!/unhealthy cluster/.test((e as Error).message) || Date.now() > end || isOneDown()) throw e;
      await new Promise((r) => setTimeout(r, 1000));
      if (!wanted()) throw e;
    }
  }
}

async function run(agreed: Promise<boolean>, send: () => Promise<unknown>, leaves?: Member): Promise<void> {
  if (!(await agreed)) return;
  try {
    await onceWell(send, undefined, leaves);
    tell(t.done);
  } catch (e) {
    tellNotChanged(e);
  }
  refreshCluster();
}

const promote = (m: Member) =>
  run(ask(t.promoteQ(nameOf(m)), t.promoteText, t.promote), () => call("v3/cluster/member/promote", { ID: idOf(m) }));

// Without the header, only the leader accepts the call.
const lead = (m: Member) =>
  run(ask(t.leadQ(nameOf(m)), t.leadText, t.lead), () =>
    callWith("Grpc-Metadata-Cairn-Forward", "true", "v3/maintenance/transfer-leadership", { targetID: idOf(m) }),
  );

export async function remove(m: Member, r: ClusterReport): Promise<void> {
  if (m.id === r.member) {
    leaving.value = m;
    return;
  }
  const rest = (r.members ?? []).filter((o) => o.id !== m.id && !o.learner);
  const alive = rest.filter((o) => !o.error).length;
  const text = m.learner || alive > rest.length / 2 ? t.removeText(rest.length) : t.removeUnsafe(alive, rest.length);
  return run(
    ask(t.removeQ(nameOf(m)), text, t.removeVerb(nameOf(m)), true),
    () => call("v3/cluster/member/remove", { ID: idOf(m) }),
    m,
  );
}

/** actions returns what may be done with a member now. */
export function actions(m: Member, r: ClusterReport): Action[] {
  if (!mayChange(r)) return [];
  const found: Action[] = [];
  if (m.learner) found.push({ name: t.promote, run: () => promote(m) });
  else {
    if (!m.leader && !m.error) found.push({ name: t.lead, run: () => lead(m) });
    found.push({ name: t.replaceMember, run: () => (adding.value = { old: m }) });
  }
  if ((r.members ?? []).length > 1) found.push({ name: t.removeMember, bad: true, run: () => remove(m, r) });
  return found;
}
