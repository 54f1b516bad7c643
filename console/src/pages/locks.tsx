// Locks and elections: who holds, who waits, and who leads.
import { Crown, Lock } from "lucide-preact";
import { inspect, num } from "../api.ts";
import { fromBase64, fromText, range, reveal, toBase64 } from "../bytes.ts";
import { rights } from "../cluster.ts";
import { useLoad } from "../load.ts";
import { MayLack, None } from "../parts/none.tsx";
import { Scroll } from "../parts/scroll.tsx";
import { Load } from "../parts/small.tsx";
import { pt } from "../programs/texts.ts";
import { askView, mostGroups } from "../programs/view.ts";
import { address, route } from "../route.ts";
import { t } from "../texts/texts.ts";
import type { Group, GroupsPage, Participant } from "../types.ts";
import { every, GroupName, LeaseId, Remarks, shownOf, TimeLeft } from "./groups.tsx";
import { Below } from "./live.tsx";

/** Machines has the machine of each holder of a job, by its key in base64. */
type Machines = Map<string, string>;

export function Locks() {
  const prefix = route.value.params.p ?? "";
  const request = { ...range(prefix), limit: mostGroups };
  const found = useLoad((signal) => inspect<GroupsPage>("locks", request, signal), [prefix], every);
  // The key of a lock has no machine. The record of its job has.
  const ofJobs = { prefix: toBase64(prefix.replace(/\/[^/]*$/, "")), only: "jobs" };
  const jobs = useLoad((signal) => askView(ofJobs, signal), [prefix], every).data?.report?.jobs ?? [];
  const machines: Machines = new Map(jobs.map((job) => [toBase64(fromText(job.holder ?? "")), job.machine]));
  return (
    <>
      <header class="bar">
        <Below />
        <a href={address("jobs", { p: prefix })}>{pt.toJobs}</a>
      </header>
      <Load from={found}>
        {({ groups = [], more }) => (
          <>
            {groups.length > 0 && more && <p class="summary">{pt.moreGroups}</p>}
            {groups.length > 0 && <MayLack below={[prefix]} />}
            {groups.length === 0 ? (
              <None below={[prefix]} cut={more}>
                {pt.noLocks}
              </None>
            ) : (
              <Table groups={groups} machines={machines} />
            )}
          </>
        )}
      </Load>
    </>
  );
}

const Table = ({ groups, machines }: { groups: Group[]; machines: Machines }) => (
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
          <th>{t.user}</th>
          <th>{pt.machine}</th>
        </tr>
      </thead>
      {groups.map((g) => (
        <tbody key={g.name}>
          <Rows group={g} machines={machines} />
        </tbody>
      ))}
    </table>
  </Scroll>
);

function Rows({ group, machines }: { group: Group; machines: Machines }) {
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
          <Owner of={p} machine={machines.get(p.key ?? "")} />
        </tr>
      ))}
      <Remarks
        name={name}
        ambiguous={group.ambiguous}
        rest={num(group.count) - rows.length}
        columns={8}
        other="services"
      />
    </>
  );
}

/** Only a job stores the name of its machine. The address that renews a lease may also be that of a proxy. */
function Owner({ of: { owner = "" }, machine }: { of: Participant; machine?: string }) {
  const [, user = "", address] = /^(?:(.*), )?(.*)$/s.exec(owner) ?? [];
  return (
    <>
      <td>{reveal(user)}</td>
      <td class="machine">
        {machine && <div>{reveal(machine)}</div>}
        {address && <div class={machine && "quiet"}>{pt.renewedFrom(reveal(address))}</div>}
        {!machine && !address && <span class="quiet">{rights.value?.root ? t.notKnown : pt.onlyForRoot}</span>}
      </td>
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
