// Locks and elections: who holds, who waits, and who leads.
import { Crown, Lock } from "lucide-preact";
import { inspect, num } from "../api.ts";
import { fromBase64, range, reveal } from "../bytes.ts";
import { useLoad } from "../load.ts";
import { Scroll } from "../parts/scroll.tsx";
import { Empty, Load } from "../parts/small.tsx";
import { pt } from "../programs/texts.ts";
import { mostGroups } from "../programs/view.ts";
import { address, route } from "../route.ts";
import { t } from "../texts/texts.ts";
import type { Group, GroupsPage, Participant } from "../types.ts";
import { every, GroupName, LeaseId, Remarks, shownOf, TimeLeft } from "./groups.tsx";
import { Below } from "./live.tsx";

export function Locks() {
  const prefix = route.value.params.p ?? "";
  const request = { ...range(prefix), limit: mostGroups };
  const found = useLoad((signal) => inspect<GroupsPage>("locks", request, signal), [prefix], every);
  return (
    <>
      <header class="bar">
        <Below />
        <a href={address("jobs", { p: prefix })}>{pt.toJobs}</a>
      </header>
      <Load from={found}>
        {({ groups = [], more }) => (
          <>
            {more && <p class="summary">{pt.moreGroups}</p>}
            {groups.length === 0 ? <Empty>{pt.noLocks}</Empty> : <Table groups={groups} />}
          </>
        )}
      </Load>
    </>
  );
}

const Table = ({ groups }: { groups: Group[] }) => (
  <Scroll label={pt.locksAndElections}>
    <table class="groups">
      <thead>
        <tr>
          <th>{t.name}</th>
          <th>{t.state}</th>
          <th>{t.value}</th>
          <th class="n">{pt.fencingToken}</th>
          <th class="n">{t.left}</th>
          <th>{t.lease}</th>
          <th>{t.owner}</th>
        </tr>
      </thead>
      {groups.map((g) => (
        <tbody key={g.name}>
          <Rows group={g} />
        </tbody>
      ))}
    </table>
  </Scroll>
);

function Rows({ group }: { group: Group }) {
  const name = fromBase64(group.name);
  const rows = shownOf(name, group.participants ?? []);
  const holders = rows.filter((p) => p.state !== "WAITING").length;
  return (
    <>
      {rows.map((p, i) => (
        <tr key={p.key}>
          <td>{i === 0 && <GroupName name={name} />}</td>
          <td>
            <State of={p} place={i - holders + 1} doubt={group.ambiguous ? pt.fitsBoth : pt.partOfLock} />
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
      <Remarks
        name={name}
        ambiguous={group.ambiguous}
        rest={num(group.count) - rows.length}
        columns={7}
        other="services"
      />
    </>
  );
}

function State({ of: { state }, place, doubt }: { of: Participant; place: number; doubt: string }) {
  if (state === "WAITING") return <span class="quiet">{pt.waitsAt(place)}</span>;
  if (!state) return <span title={doubt}>{t.notKnown}</span>;
  return (
    <span class="state leader">
      {state === "LEADER" ? <Crown /> : <Lock />}
      {state === "LEADER" ? pt.electionLeader : pt.lockHolder}
    </span>
  );
}
