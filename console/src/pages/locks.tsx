// Locks and services: who holds, who waits, who leads, and which instances there are.
import { Crown, Lock } from "lucide-preact";
import { inspect, num } from "../api.ts";
import { fromBase64, range, reveal, show } from "../bytes.ts";
import { span } from "../format.ts";
import { useLoad } from "../load.ts";
import { Scroll } from "../parts/scroll.tsx";
import { Empty, Load, Share, Tabs } from "../parts/small.tsx";
import { address, route } from "../route.ts";
import { t } from "../texts/texts.ts";
import type { Group, GroupsPage, Participant } from "../types.ts";
import { Below, hexOf } from "./live.tsx";

const every = 2000; // milliseconds
const rowsOfGroup = 8; // unless the prefix names this group

export function Locks() {
  const part = route.value.page === "locks/services" ? "services" : "locks";
  const { p } = route.value.params;
  const tabs = [
    { id: "locks", name: t.locksAndElections, to: address("locks", { p }) },
    { id: "services", name: t.services, to: address("locks/services", { p }) },
  ];
  return (
    <>
      <header class="bar">
        <Tabs tabs={tabs} now={part} label={t.pages.locks} />
        <Below />
      </header>
      <Groups key={part} method={part} prefix={p ?? ""} />
    </>
  );
}

function Groups({ method, prefix }: { method: "locks" | "services"; prefix: string }) {
  const found = useLoad((signal) => inspect<GroupsPage>(method, range(prefix), signal), [prefix], every);
  const locks = method === "locks";
  return (
    <Load from={found}>
      {({ groups = [], more }) => (
        <>
          {more && <p class="summary">{t.moreGroups}</p>}
          {groups.length === 0 ? (
            <Empty>{locks ? t.noLocks : t.noServices}</Empty>
          ) : (
            <Scroll label={locks ? t.locksAndElections : t.services}>
              <table class="groups">
                <thead>
                  <tr>
                    <th>{t.name}</th>
                    {locks && <th>{t.state}</th>}
                    <th>{locks ? t.value : t.address}</th>
                    {locks && <th class="n">{t.fencingToken}</th>}
                    <th class="n">{t.left}</th>
                    <th>{t.lease}</th>
                    <th>{t.owner}</th>
                  </tr>
                </thead>
                {groups.map((g) => (
                  <Rows key={g.name} group={g} locks={locks} />
                ))}
              </table>
            </Scroll>
          )}
        </>
      )}
    </Load>
  );
}

function Rows({ group, locks }: { group: Group; locks: boolean }) {
  const name = fromBase64(group.name);
  const below = { p: `${name}/` };
  const opened = route.value.params.p === below.p;
  const rows = (group.participants ?? []).slice(0, opened ? undefined : rowsOfGroup);
  const holders = rows.filter((p) => p.state !== "WAITING").length;
  const rest = num(group.count) - rows.length;
  return (
    <tbody>
      {rows.map((p, i) => (
        <tr key={p.key}>
          <td>
            {i === 0 && (
              <a class="key" href={address("keys", below)}>
                {show(name || "/")}
              </a>
            )}
          </td>
          {locks && (
            <td>
              <State of={p} place={i - holders + 1} />
            </td>
          )}
          <td class="mono cut">{p.value ? reveal(p.value) : null}</td>
          {locks && <td class="n">{p.create_revision}</td>}
          <TimeLeft of={p} />
          <td class="mono">
            {p.lease && <a href={address("live/leases", { id: hexOf(p.lease) })}>{hexOf(p.lease)}</a>}
          </td>
          <td>{p.owner ? reveal(p.owner) : null}</td>
        </tr>
      ))}
      {rest > 0 && (
        <tr>
          <td />
          <td colSpan={locks ? 6 : 4}>
            <a href={address(opened ? "keys" : route.value.page, below)}>{t.others(rest)}</a>
          </td>
        </tr>
      )}
    </tbody>
  );
}

function State({ of: { state }, place }: { of: Participant; place: number }) {
  if (state === "WAITING") return <span class="quiet">{t.waitsAt(place)}</span>;
  if (!state) return <span title={t.partOfLock}>{t.notKnown}</span>;
  return (
    <span class="state leader">
      {state === "LEADER" ? <Crown /> : <Lock />}
      {state === "LEADER" ? t.electionLeader : t.lockHolder}
    </span>
  );
}

function TimeLeft({ of }: { of: Participant }) {
  if (!of.lease) return <td class="n quiet">{t.withoutLease}</td>;
  const left = num(of.left) / 1000;
  const late = left < num(of.ttl) / 4;
  return (
    <td class={late ? "n warn" : "n"} title={`${t.of}: ${span(num(of.ttl))}`}>
      {late && "! "}
      {span(left)} <Share part={left} whole={num(of.ttl)} />
    </td>
  );
}
