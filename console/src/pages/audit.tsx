// Audit: who did what, the newest first. The members read their audit logs.
import { useState } from "preact/hooks";
import { inspect } from "../api.ts";
import { asName, fromBase64, fromText, range, reveal, toBase64 } from "../bytes.ts";
import { report } from "../cluster.ts";
import { clock } from "../format.ts";
import { useLoad } from "../load.ts";
import { Filter } from "../parts/form.tsx";
import { None } from "../parts/none.tsx";
import { Scroll } from "../parts/scroll.tsx";
import { Choice, KeyName, Load } from "../parts/small.tsx";
import { address, change, route } from "../route.ts";
import { t } from "../texts/texts.ts";
import type { AuditPage } from "../types.ts";
import { Below } from "./live.tsx";
import { rangeName } from "./ranges.ts";

/** Line is a line of the audit log, as docs/guide/audit.md describes it. */
interface Line {
  ts: string;
  method: string;
  class: string;
  user?: string;
  login?: string;
  from?: string;
  keys?: Operation[];
  keys_left_out?: number;
  succeeded?: boolean;
  of_user?: string;
  of_role?: string;
  permission?: keyof typeof t.permissions;
  members?: string[];
  leases?: string[];
  revision?: number;
  code?: string;
  error?: string;
  reason?: string;
  took_us?: number;
}

interface Operation {
  op: string;
  branch?: string;
  key?: string;
  key_base64?: string;
  range_end?: string;
  range_end_base64?: string;
}

const mostLines = 500; // of one answer

/** oldestTime returns SECONDS.MICROSECONDS of the last line. The next page begins with it, so no line is skipped. */
function oldestTime(lines: string[]): string {
  const { ts }: Line = JSON.parse(lines[lines.length - 1]);
  return `${Math.floor(Date.parse(ts) / 1000)}${/\.\d{6}/.exec(ts)}`;
}

export function Audit() {
  const { p = "", user = "", class: kind = "", from = "", to = "" } = route.value.params;
  const [limit, setLimit] = useState(100);
  const since = Math.floor(Date.parse(from) / 1000) || 0;
  const [until, to_micros = 0] = to.split(".").map((part) => Number(part) || 0);
  const body = {
    ...(p && range(p)),
    user: asName(user),
    class: kind,
    from: String(since),
    to: String(until),
    to_micros,
    limit,
  };
  const found = useLoad((signal) => inspect<AuditPage>("audit", body, signal), [p, user, kind, since, to, limit]);
  return (
    <>
      <header class="bar">
        <Below />
        <Filter
          name="audit-user"
          label={t.user}
          placeholder={t.anyUser}
          value={user}
          onChange={(user) => change({ user: user || undefined }, true)}
        />
        <Choice
          label={t.kind}
          value={kind}
          onChange={(v) => change({ class: v || undefined }, true)}
          options={[
            ["", t.allKinds],
            ["write", t.orders.writes],
            ["read", t.orders.reads],
            ["admin", t.administration],
          ]}
        />
        <label class="beside">
          {t.fromTime}
          <input
            type="datetime-local"
            defaultValue={from}
            onChange={(e) => change({ from: e.currentTarget.value || undefined }, true)}
          />
        </label>
        <button type="button" data-key="r" onClick={found.refresh}>
          {t.refresh}
        </button>
      </header>
      {until > 0 && (
        <p class="summary">
          {t.linesUntil(clock(until * 1000))}
          <a href={address("audit", { ...route.value.params, to: undefined })}>{t.showNewest}</a>
        </p>
      )}
      <Load from={found}>
        {({ lines = [], without = [], missing = [], more }) => (
          <>
            {without.length > 0 && <p class="quiet">{t.withoutAudit(without.join(", "))}</p>}
            {missing.length > 0 && <p class="bad">{t.membersMissing(missing.join(", "))}</p>}
            {lines.length === 0 ? (
              <None unknown={missing.length > 0}>{more ? t.auditEndedEarly : t.nothingFound}</None>
            ) : (
              <Scroll label={t.pages.audit}>
                <table>
                  <thead>
                    <tr>
                      <th>{t.time}</th>
                      <th>{t.user}</th>
                      <th>{t.what}</th>
                      <th>{t.subject}</th>
                      <th class="n">{t.revision}</th>
                      <th>{t.address}</th>
                      <th class="n">{t.took}</th>
                    </tr>
                  </thead>
                  <tbody>
                    {lines.map((text) => (
                      <OneLine key={text} line={JSON.parse(text)} />
                    ))}
                  </tbody>
                </table>
              </Scroll>
            )}
            {more && lines.length > 0 && (
              <button
                type="button"
                onClick={() => (limit < mostLines ? setLimit(mostLines) : change({ to: oldestTime(lines) }))}
              >
                {t.older}
              </button>
            )}
          </>
        )}
      </Load>
    </>
  );
}

/** callOf drops the service of a gRPC method. The methods of limits need it: they are only Set and Remove. */
const callOf = ({ method }: Line) => method.replace(/^\/cairn\.(?=Limits\/)|^\/\w+\.[\w.]+\//, "");

/** This refusal is how the console learns that it needs a sign-in. */
const asksForSignIn = (line: Line) =>
  line.method.endsWith("Inspect/Cluster") && line.error?.includes("user name is empty");

function OneLine({ line }: { line: Line }) {
  return (
    <tr>
      <td>
        <time title={line.ts}>{clock(Date.parse(line.ts))}</time>
      </td>
      <td>{reveal(line.user || line.login || "–")}</td>
      <td title={line.method}>
        {callOf(line)}
        {line.error &&
          (asksForSignIn(line) ? (
            <span class="quiet"> · {t.beforeSignIn}</span>
          ) : (
            <span class="bad"> ! {reveal(line.error)}</span>
          ))}
        {line.reason && <q>{reveal(line.reason)}</q>}
      </td>
      <td class="subjects">
        <Subjects of={line} />
      </td>
      <td class="n">{line.revision ? line.revision : ""}</td>
      <td class="mono">{line.from}</td>
      <td class="n">{line.took_us === undefined ? "" : `${(line.took_us / 1000).toFixed(1)} ms`}</td>
    </tr>
  );
}

const shownKeys = 3;

/** Subjects names what a call has read or changed. Of a transaction, that is the branch which has run. */
function Subjects({ of: line }: { of: Line }) {
  const branch = line.succeeded ? "success" : "failure";
  const all = line.keys ?? [];
  const ran = all.filter((k) => k.op !== "compare" && (line.succeeded === undefined || k.branch === branch));
  const keys = ran.length > 0 ? ran : all.filter((k) => k.op === "compare");
  const unlisted = Math.max(0, keys.length - shownKeys);
  const named = (what: string, name?: string) =>
    name && (
      <span key={`${what} ${name}`}>
        <span class="quiet">{what}</span> <span class="key">{reveal(name)}</span>{" "}
      </span>
    );
  const member = (id: string) => {
    const name = report.peek()?.members?.find((m) => m.id === id)?.name;
    return name ? `${name} (${id})` : id;
  };
  return (
    <>
      {named(t.user, line.of_user)}
      {named(t.role, line.of_role)}
      {named(t.doWhat, line.permission && (t.permissions[line.permission] ?? line.permission))}
      {line.members?.filter((id) => id !== "0").map((id) => named(t.member, member(id)))}
      {line.leases?.map((id) => named(t.lease, id.padStart(16, "0")))}
      {keys.slice(0, shownKeys).map((k, i) => (
        <span key={i}>
          <span class="quiet">{k.op}</span> <Keys of={k} inV2={line.method.includes(" /v2/")} />{" "}
        </span>
      ))}
      {unlisted > 0 && <span class="quiet">{t.others(unlisted)} </span>}
      {line.keys_left_out && <span class="quiet">{t.notAllLogged}</span>}
    </>
  );
}

function Keys({ of: k, inV2 }: { of: Operation; inV2: boolean }) {
  const key = k.key_base64 ?? toBase64(fromText(k.key ?? ""));
  const range_end = k.range_end_base64 ?? toBase64(fromText(k.range_end ?? ""));
  if (inV2) {
    return (
      <a class="key" href={address("keys", { v: "2", p: fromBase64(key) })}>
        <KeyName name={fromBase64(key)} plain />
      </a>
    );
  }
  return range_end ? <span class="key">{rangeName({ key, range_end })}</span> : <KeyName name={fromBase64(key)} />;
}
