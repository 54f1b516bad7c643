// Locks and elections: who holds, who waits, and who leads.
import { Crown, Lock } from "lucide-preact";
import { reveal } from "../bytes.ts";
import { t } from "../texts/texts.ts";
import type { Group, Participant } from "../types.ts";
import { GroupName, GroupTable, LeaseId, Remarks, shownOf, TimeLeft, useGroups } from "./groups.tsx";

export function Locks() {
  const head = (
    <>
      <th>{t.name}</th>
      <th>{t.state}</th>
      <th>{t.value}</th>
      <th class="n">{t.fencingToken}</th>
      <th class="n">{t.left}</th>
      <th>{t.lease}</th>
      <th>{t.owner}</th>
    </>
  );
  const found = useGroups("locks");
  return (
    <GroupTable
      from={found}
      label={t.locksAndElections}
      none={t.noLocks}
      head={head}
      rows={(g) => <Rows group={g} />}
    />
  );
}

function Rows({ group }: { group: Group }) {
  const rows = shownOf(group);
  const holders = rows.filter((p) => p.state !== "WAITING").length;
  return (
    <>
      {rows.map((p, i) => (
        <tr key={p.key}>
          <td>{i === 0 && <GroupName of={group} />}</td>
          <td>
            <State of={p} place={i - holders + 1} doubt={group.ambiguous ? t.fitsBoth : t.partOfLock} />
          </td>
          <td class="mono cut">{p.value ? reveal(p.value) : null}</td>
          <td class="n">{p.create_revision}</td>
          <TimeLeft of={p} />
          <td>
            <LeaseId of={p} />
          </td>
          <td>{p.owner ? reveal(p.owner) : null}</td>
        </tr>
      ))}
      <Remarks of={group} columns={7} other="services" />
    </>
  );
}

function State({ of: { state }, place, doubt }: { of: Participant; place: number; doubt: string }) {
  if (state === "WAITING") return <span class="quiet">{t.waitsAt(place)}</span>;
  if (!state) return <span title={doubt}>{t.notKnown}</span>;
  return (
    <span class="state leader">
      {state === "LEADER" ? <Crown /> : <Lock />}
      {state === "LEADER" ? t.electionLeader : t.lockHolder}
    </span>
  );
}
