// Is the cluster healthy? If not, what should I type?
import { num } from "../api.ts";
import { here, leader, refreshCluster, report } from "../cluster.ts";
import { count, percentOf, rate, seconds, size, span, utc } from "../format.ts";
import { Command, Load, Menu, Scroll, Spark, Time } from "../parts/small.tsx";
import { finding, happening } from "../texts/server.ts";
import { t } from "../texts/texts.ts";
import type { ClusterReport, Finding, Happening, Member } from "../types.ts";
import { AddMember, Joining } from "./join.tsx";
import { actions, adding, mayChange, nameOf } from "./members.ts";

export function Overview() {
  const r = report.value;
  return <Load from={{ data: r, at: 0, refresh: refreshCluster }}>{(r) => <Report r={r} />}</Load>;
}

function Report({ r }: { r: ClusterReport }) {
  const findings = grouped(r.findings ?? []);
  const members = r.members ?? [];
  const tls = members.some((m) => m.certificate_ends);
  return (
    <>
      <header class="head">
        <h1 class={leader.value ? "" : "bad"}>
          {!leader.value ? t.noWrites : findings.length > 0 ? t.worksBut(findings.length) : t.works}
        </h1>
        <p class="quiet">
          {t.revision} {count(num(r.revision))} · {t.clusterVersion(r.version ?? "")}
        </p>
      </header>
      {!r.auth_enabled && !local() && <p class="warning">{t.usersAreOff}</p>}
      <Joining r={r} />
      {findings.length > 0 && (
        <section class="findings" aria-label={t.findings}>
          {findings.map((group) => (
            <Findings key={group[0].code} of={group} />
          ))}
        </section>
      )}
      <Figures r={r} members={members} />
      {adding.value && mayChange(r) && <AddMember r={r} old={adding.value.old} />}
      <section>
        <header class="titled">
          <h2>{t.members}</h2>
          {mayChange(r) && (
            <button type="button" data-key="n" onClick={() => (adding.value = {})}>
              {t.addMember}
            </button>
          )}
        </header>
        <Scroll label={t.members}>
          <table>
            <thead>
              <tr>
                <th>{t.member}</th>
                <th>{t.role}</th>
                <th class="n">{t.behind}</th>
                <th class="n">{t.diskSync}</th>
                <td />
                <th class="n">{t.toLeader}</th>
                <th class="n">{t.database}</th>
                <th class="n">{t.diskFree}</th>
                <th>{t.versionOf}</th>
                {tls && <th class="n">{t.certificateEnds}</th>}
                <th class="n">{t.up}</th>
                <td />
              </tr>
            </thead>
            <tbody>
              {members.map((m) => (
                <MemberRow key={m.id} m={m} r={r} tls={tls} />
              ))}
            </tbody>
          </table>
        </Scroll>
      </section>
      {(r.happenings ?? []).length > 0 && (
        <section>
          <h2>{t.happened}</h2>
          <ol class="happenings">
            {once(r.happenings!)
              .slice(0, 12)
              .map((h) => (
                <li key={`${h.time} ${h.code} ${h.where}`}>
                  <Time ms={num(h.time)} />{" "}
                  <span>
                    {ofOne(h) && `${h.where} `}
                    {happening(h)}
                  </span>
                </li>
              ))}
          </ol>
        </section>
      )}
    </>
  );
}

const ofOne = (h: Happening) => h.code === "start" || h.code === "no-leader";
const together = 30_000; // milliseconds

/** once leaves out what other members have seen as well. */
function once(all: Happening[]): Happening[] {
  const seen = new Map<string, number>();
  return all.filter((h) => {
    const what = JSON.stringify([h.code, h.values, ofOne(h) && h.where]);
    const before = seen.get(what);
    seen.set(what, num(h.time));
    return before === undefined || before - num(h.time) > together;
  });
}

const local = () => /^(localhost|127\.|\[::1\])/.test(location.hostname);

/** grouped puts findings of one kind into one group: a problem of all members is one thing to do. */
function grouped(findings: Finding[]): Finding[][] {
  const groups = new Map<string, Finding[]>();
  for (const f of findings) groups.set(f.code, [...(groups.get(f.code) ?? []), f]);
  return [...groups.values()];
}

function Findings({ of }: { of: Finding[] }) {
  const { advice } = finding(of[0]);
  const commands = new Set(of.flatMap((f) => f.commands ?? []));
  return (
    <article class={of.some((f) => f.severe) ? "finding severe" : "finding"}>
      {of.map((f) => (
        <p key={f.where}>
          <b aria-hidden="true">!</b> {f.where && f.where !== "cluster" && <strong>{f.where}: </strong>}
          {finding(f).what}
        </p>
      ))}
      {advice && <p class="quiet">{advice}</p>}
      {[...commands].map((c) => (
        <Command key={c} text={c} />
      ))}
    </article>
  );
}

/** sum adds the series of all members. They end in the same minute, or one apart. */
function sum(members: Member[], of: "writes" | "reads"): number[] {
  const all = members.map((m) => m.series?.[of] ?? []).filter((s) => s.length > 0);
  const length = Math.min(...all.map((s) => s.length));
  if (all.length === 0) return [];
  return Array.from({ length }, (_, i) => all.reduce((n, s) => n + s[s.length - length + i], 0));
}

/** There is no rate in the first minute, and with --inspect=false. */
const latest = (series: number[]) => (series.length > 0 ? rate(series.at(-1)!) : "–");

function Figures({ r, members }: { r: ClusterReport; members: Member[] }) {
  const writes = sum(members, "writes");
  const reads = sum(members, "reads");
  const own = here.value;
  const used = percentOf(num(own?.db_size), num(own?.quota));
  const total = (of: "clients" | "watchers") => members.reduce((n, m) => n + num(m[of]), 0);
  return (
    <section class="figures" aria-label={t.figures}>
      <Figure name={t.writes} value={latest(writes)} unit="/s" spark={writes} />
      <Figure name={t.reads} value={latest(reads)} unit="/s" spark={reads} />
      <Figure name={t.keys} value={count(num(r.keys))} />
      <Figure name={t.database} value={size(num(own?.db_size))} unit={used >= 1 ? t.ofQuota(Math.round(used)) : ""} />
      <Figure name={t.watchers} value={count(total("watchers"))} />
      <Figure name={t.leases} value={count(num(r.leases))} />
      <Figure name={t.clients} value={count(total("clients"))} />
    </section>
  );
}

function Figure({ name, value, unit, spark }: { name: string; value: string; unit?: string; spark?: number[] }) {
  return (
    <div>
      <span class="quiet">{name}</span>
      <strong>
        {value}
        {unit && <small> {unit}</small>}
      </strong>
      {spark && spark.length > 1 && <Spark values={spark} label={`${name}, ${t.lastHour}`} />}
    </div>
  );
}

function MemberRow({ m, r, tls }: { m: Member; r: ClusterReport; tls: boolean }) {
  return (
    <tr class={m.error ? "gone" : ""}>
      <td>
        <strong>{nameOf(m)}</strong> {m.id === r.member && <span class="quiet">({t.here})</span>}
      </td>
      {m.error ? (
        <td colSpan={tls ? 10 : 9}>
          <b class="bad" aria-hidden="true">
            !
          </b>{" "}
          {t.noAnswer} <span class="quiet">({m.error})</span>
        </td>
      ) : (
        <MemberFigures m={m} tls={tls} />
      )}
      <td>
        <Menu label={t.actionsOf(nameOf(m))} actions={actions(m, r)} />
      </td>
    </tr>
  );
}

function MemberFigures({ m, tls }: { m: Member; tls: boolean }) {
  const series = m.series?.sync_p99;
  const ends = utc(num(m.certificate_ends) * 1000);
  return (
    <>
      <td>{m.leader ? "Leader" : m.learner ? "Learner" : "Follower"}</td>
      <td class="n">{m.leader ? "–" : count(num(m.behind))}</td>
      <td class="n">{m.sync_p99 ? seconds(m.sync_p99) : "–"}</td>
      <td>
        <Spark values={series} label={`${t.diskSync}, ${t.lastHour}`} />
      </td>
      <td class="n">{m.leader || !m.leader_rtt ? "–" : seconds(m.leader_rtt)}</td>
      <td class="n">{size(num(m.db_size))}</td>
      <td class="n">{m.disk_free ? size(num(m.disk_free)) : "–"}</td>
      <td>{m.program ?? m.version}</td>
      {tls && <td class="n">{m.certificate_ends ? <time title={ends}>{ends.slice(0, 10)}</time> : "–"}</td>}
      <td class="n">{span(num(m.uptime))}</td>
    </>
  );
}
