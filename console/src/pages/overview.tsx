// Is the cluster healthy? If not, what should I type?
import { Crown } from "lucide-preact";
import { useEffect } from "preact/hooks";
import { useSteady } from "../aim.ts";
import { num } from "../api.ts";
import { fromText } from "../bytes.ts";
import { here, leader, refreshCluster, report, trouble } from "../cluster.ts";
import { count, percentOf, rate, seconds, size, span, utc } from "../format.ts";
import { Swatch } from "../parts/chart.tsx";
import { HealthIcon, healthOf } from "../parts/health.tsx";
import { Scroll } from "../parts/scroll.tsx";
import { Command, Load, Menu, Time } from "../parts/small.tsx";
import { address } from "../route.ts";
import { finding, happening } from "../texts/reports.ts";
import { t } from "../texts/texts.ts";
import type { ClusterReport, Finding, Happening, Member } from "../types.ts";
import { Reach } from "../undo/reach.tsx";
import { Charts, useTimelines } from "./charts.tsx";
import { colorsOf } from "./colors.ts";
import { AddMember, Joining } from "./join.tsx";
import { rememberJoining } from "./joining.ts";
import { Leaving } from "./leaving.tsx";
import { actions, adding, joinsAs, mayChange, nameOf } from "./members.ts";
import { type Timelines, newest, noHour } from "./timelines.ts";

export function Overview() {
  const r = report.value;
  return <Load from={{ data: r, at: 0, refresh: refreshCluster }}>{(r) => <Report of={r} />}</Load>;
}

function Report({ of }: { of: ClusterReport }) {
  const r = useSteady(of); // a new finding would move the members
  const members = r.members ?? [];
  useEffect(() => rememberJoining(members), [r]);
  const colors = colorsOf(members);
  const joining = members.find(joinsAs); // its steps say what to do
  const found = (r.findings ?? []).filter(
    (f) => f.severe || f.code !== "not-started" || !joining || !f.where?.includes(joining.id),
  );
  const findings = grouped(found);
  const spares = r.reserves?.joiners?.filter((j) => j.spare) ?? []; // the others have findings
  const tls = members.some((m) => m.certificate_ends);
  const hour = useTimelines(noHour);
  const happenings = once(r.happenings ?? []).filter((h) => h.code !== "election"); // "leader" tells of it
  const stopped = whyNotWorking(r);
  return (
    <>
      <header class="head">
        <h1 class={stopped ? "bad" : ""}>
          <HealthIcon of={stopped ? "bad" : healthOf(found)} />
          {stopped || (findings.length > 0 ? t.worksBut(findings.length) : t.works)}
        </h1>
        <p class="quiet" hidden={!!trouble.value}>
          {leader.value && `${t.leads(nameOf(leader.value))} · `}
          {t.revision} {num(r.revision)} · {t.clusterVersion(r.version ?? "")}
          {r.reserves && ` · ${t.tolerates(r.reserves.failure_tolerance ?? 0)}`}
        </p>
      </header>
      {!r.auth_enabled && !local() && <p class="warning">{t.usersAreOff}</p>}
      <Joining r={r} />
      <Leaving r={r} />
      {findings.length > 0 && (
        <section class="findings" aria-label={t.findings}>
          {findings.map((group) => (
            <Findings key={kindOf(group[0])} of={group} />
          ))}
        </section>
      )}
      <Figures r={r} members={members} hour={hour ?? noHour} />
      <Backups r={r} members={members} />
      {adding.value && r.root && <AddMember r={r} old={adding.value.old} />}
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
                <th>{t.state}</th>
                <th class="n">{t.behind}</th>
                <th class="n">{t.diskSync}</th>
                <th class="n">{t.toLeader}</th>
                <th class="n">{t.database}</th>
                <th class="n">{t.diskFree}</th>
                <th>{t.versionOf}</th>
                {tls && <th class="n">{t.certificateEnds}</th>}
                <th class="n">{t.up}</th>
                <th>{t.address}, ID</th>
                <td />
              </tr>
            </thead>
            <tbody>
              {members.map((m, i) => (
                <MemberRow key={m.id} m={m} r={r} tls={tls} color={colors[i]} />
              ))}
            </tbody>
          </table>
        </Scroll>
        {spares.map((s) => (
          <p key={s.name} class="quiet">
            {t.spareWaits(s.zone ? `${s.name} (${s.zone})` : s.name, s.reason)}
          </p>
        ))}
      </section>
      <Charts r={r} hour={hour} />
      {happenings.length > 0 && (
        <section>
          <h2>{t.happened}</h2>
          <ol class="happenings">
            {happenings.slice(0, 12).map((h) => (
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

function whyNotWorking(r: ClusterReport): string {
  if (trouble.value) return t.stateUnknown; // the report is old
  if (!leader.value) return t.noWrites;
  if (r.findings?.some((f) => f.code === "alarm-nospace")) return t.noSpace;
  return r.findings?.some(stopsWrites) ? t.writesMayFail : "";
}

const stopsWrites = (f: Finding) =>
  f.severe && ["disk-full", "disk-hangs", "cannot-write", "alarm-corrupt"].includes(f.code);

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

const kindOf = (f: Finding) => `${f.code} ${f.advice}`;

/** grouped puts findings of one kind into one group: a problem of all members is one thing to do. */
function grouped(findings: Finding[]): Finding[][] {
  const groups = new Map<string, Finding[]>();
  for (const f of findings) groups.set(kindOf(f), [...(groups.get(kindOf(f)) ?? []), f]);
  return [...groups.values()];
}

/** Where leads to the page that can repair a service, a job or a queue. */
function Where({ of: { where, values, commands } }: { of: Finding }) {
  const kind = (["service", "job", "queue"] as const).find((kind) => where === `${kind} ${values?.name}`);
  if (!kind || !values) return where;
  const name = fromText(values.name);
  // A name that the member has escaped or cut has no command.
  const params = commands ? { service: { p: `${name}/` }, job: { p: name }, queue: { name } }[kind] : {};
  return <a href={address(`${kind}s`, params)}>{`${t.programKinds[kind]} ${values.name}`}</a>;
}

function Findings({ of }: { of: Finding[] }) {
  const { advice } = finding(of[0]);
  const commands = new Set(of.flatMap((f) => f.commands ?? []));
  return (
    <article class={of.some((f) => f.severe) ? "finding severe" : "finding"}>
      {of.map((f) => (
        <p key={f.where}>
          {f.severe && <b aria-hidden="true">! </b>}
          {f.where && f.where !== "cluster" && (
            <strong>
              <Where of={f} />:{" "}
            </strong>
          )}
          {finding(f).what}
        </p>
      ))}
      {advice && (
        <p class="quiet">{advice.split("`").map((part, i) => (i % 2 ? <code key={i}>{part}</code> : part))}</p>
      )}
      {[...commands].map((c) => (
        <Command key={c} text={c} />
      ))}
    </article>
  );
}

/** latest adds the rates of all members. An older release has them by the minute, and --inspect=false has none. */
function latest(members: Member[], hour: Timelines, of: "writes" | "reads"): string {
  const all = members.flatMap((m) => newest(hour, m.id)?.[of] ?? m.series?.[of]?.at(-1) ?? []);
  return all.length > 0 ? rate(all.reduce((a, b) => a + b)) : "–";
}

function Figures({ r, members, hour }: { r: ClusterReport; members: Member[]; hour: Timelines }) {
  const own = here.value;
  const used = percentOf(num(own?.db_size), num(own?.quota));
  const total = (of: "clients" | "watchers") => members.reduce((n, m) => n + num(m[of]), 0);
  return (
    <section class="figures" aria-label={t.figures}>
      <Figure name={t.writes} value={latest(members, hour, "writes")} unit="/s" />
      <Figure name={t.reads} value={latest(members, hour, "reads")} unit="/s" />
      <Figure name={t.keys} value={count(num(r.keys))} />
      <Figure name={t.database} value={size(num(own?.db_size))} unit={used >= 1 ? t.ofQuota(Math.round(used)) : ""} />
      <Figure name={t.watchers} value={count(total("watchers"))} />
      <Figure name={t.leases} value={count(num(r.leases))} unit={r.root ? "" : t.ofAllUsers} />
      <Figure name={t.clients} value={count(total("clients"))} />
    </section>
  );
}

/** Backups says only what the members know: they forget a backup when they restart. */
function Backups({ r, members }: { r: ClusterReport; members: Member[] }) {
  const last = Math.max(0, ...members.map((m) => num(m.last_backup)));
  const troubled = !leader.value?.archives || r.findings?.some((f) => f.code.startsWith("archive-"));
  const state = troubled ? t.archiveTrouble : t.archiveDelay(span(leader.value?.archive_delay ?? 0));
  return (
    <p class="quiet backups">
      {t.lastBackup} {last > 0 ? <Time ms={last * 1000} /> : t.noBackup} · {t.archiveIs}{" "}
      {members.some((m) => m.archives) ? state : t.noArchive} · <Reach />
    </p>
  );
}

function Figure({ name, value, unit }: { name: string; value: string; unit?: string }) {
  return (
    <div>
      <span class="quiet">{name}</span>
      <strong>
        {value}
        {unit && <small> {unit}</small>}
      </strong>
    </div>
  );
}

function MemberRow({ m, r, tls, color }: { m: Member; r: ClusterReport; tls: boolean; color: number }) {
  const isLost = m.id === r.member && trouble.value?.unreachable;
  return (
    <tr class={m.error ? "gone" : ""}>
      <td>
        <Swatch color={color} /> <strong>{nameOf(m)}</strong>{" "}
        {m.id === r.member && <span class="quiet">({t.here})</span>}
      </td>
      {!m.name ? (
        <td colSpan={tls ? 10 : 9} class="quiet">
          {t.notStarted}
        </td>
      ) : trouble.value && !isLost ? (
        <td colSpan={tls ? 10 : 9} class="quiet">
          {t.notKnown}
        </td>
      ) : m.error || isLost ? (
        <td colSpan={tls ? 10 : 9}>
          <span class="state bad">
            <HealthIcon of="bad" />
            {t.noAnswer}
          </span>{" "}
          {m.error && <span class="quiet">({m.error})</span>}
        </td>
      ) : (
        <MemberFigures m={m} r={r} tls={tls} />
      )}
      <td class="mono quiet small">
        {(m.client_urls ?? m.peer_urls)?.[0]?.replace(/^https?:\/\//, "")}
        <br />
        {m.id}
      </td>
      <td class="pinned">
        <Menu label={t.actionsOf(nameOf(m))} actions={actions(m, r)} />
      </td>
    </tr>
  );
}

function MemberFigures({ m, r, tls }: { m: Member; r: ClusterReport; tls: boolean }) {
  const own = (r.findings ?? []).filter((f) => f.where === nameOf(m));
  const alarm = m.alarms?.some((a) => a.endsWith(` ${m.id}`));
  const health = alarm || !leader.value ? "bad" : healthOf(own);
  const ends = utc(num(m.certificate_ends) * 1000);
  return (
    <>
      <td>
        {m.leader ? (
          <span class="state leader">
            <Crown />
            Leader
          </span>
        ) : m.learner ? (
          "Learner"
        ) : (
          "Follower"
        )}
      </td>
      <td>
        <span class={`state ${health}`} title={own.map((f) => finding(f).what).join("\n")}>
          <HealthIcon of={health} />
          {alarm ? t.alarm : t.health[health]}
        </span>
      </td>
      <td class="n">{m.leader ? "–" : count(num(m.behind))}</td>
      <td class="n">{m.sync_p99 ? seconds(m.sync_p99) : "–"}</td>
      <td class="n">{m.leader || !m.leader_rtt ? "–" : seconds(m.leader_rtt)}</td>
      <td class="n">{size(num(m.db_size))}</td>
      <td class="n">{m.disk_free ? size(num(m.disk_free)) : "–"}</td>
      <td title={m.program}>{m.program?.replace(/ \(protocol \d+\)$/, "") ?? m.version}</td>
      {tls && <td class="n">{m.certificate_ends ? <time title={ends}>{ends.slice(0, 10)}</time> : "–"}</td>}
      <td class="n">{span(num(m.uptime))}</td>
    </>
  );
}
