// Audit: who did what, the newest first. The members read their audit logs.
import { useState } from "preact/hooks";
import { inspect } from "../api.ts";
import { asName, fromBase64, fromText, range, reveal, show, typed } from "../bytes.ts";
import { clock, count } from "../format.ts";
import { useLoad } from "../load.ts";
import { Scroll } from "../parts/scroll.tsx";
import { Choice, Empty, KeyName, Load } from "../parts/small.tsx";
import { change, route } from "../route.ts";
import { t } from "../texts/texts.ts";
import type { AuditPage } from "../types.ts";
import { Below } from "./live.tsx";

/** Line is a line of the audit log, as docs/guide/audit.md describes it. */
interface Line {
  ts: string;
  method: string;
  class: string;
  user?: string;
  login?: string;
  from?: string;
  keys?: { op: string; key?: string; key_base64?: string; range_end?: string; range_end_base64?: string }[];
  revision?: number;
  code?: string;
  error?: string;
  reason?: string;
  took_us?: number;
}

export function Audit() {
  const { p = "", user = "", class: kind = "", from = "" } = route.value.params;
  const [limit, setLimit] = useState(100);
  const since = Math.floor(Date.parse(from) / 1000) || 0;
  const body = { ...(p && range(p)), user: asName(user), class: kind, from: String(since), limit };
  const found = useLoad((signal) => inspect<AuditPage>("audit", body, signal), [p, user, kind, since, limit]);
  return (
    <>
      <header class="bar">
        <Below />
        <input
          aria-label={t.user}
          placeholder={t.anyUser}
          value={show(user)}
          onChange={(e) => change({ user: typed(e.currentTarget.value) || undefined }, true)}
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
            value={from}
            onChange={(e) => change({ from: e.currentTarget.value || undefined }, true)}
          />
        </label>
        <button type="button" data-key="r" onClick={found.refresh}>
          {t.refresh}
        </button>
      </header>
      <Load from={found}>
        {({ lines = [], without = [], missing = [], more }) => (
          <>
            {without.length > 0 && <p class="quiet">{t.withoutAudit(without.join(", "))}</p>}
            {missing.length > 0 && <p class="bad">{t.membersMissing(missing.join(", "))}</p>}
            {lines.length === 0 ? (
              <Empty>{t.nothingFound}</Empty>
            ) : (
              <Scroll label={t.pages.audit}>
                <table>
                  <thead>
                    <tr>
                      <th>{t.time}</th>
                      <th>{t.user}</th>
                      <th>{t.what}</th>
                      <th>{t.keys}</th>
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
            {more && limit < 500 && (
              <button type="button" onClick={() => setLimit(500)}>
                {t.older}
              </button>
            )}
          </>
        )}
      </Load>
    </>
  );
}

function OneLine({ line }: { line: Line }) {
  const keys = line.keys ?? [];
  return (
    <tr>
      <td>
        <time title={line.ts}>{clock(Date.parse(line.ts))}</time>
      </td>
      <td>{reveal(line.user || line.login || "–")}</td>
      <td title={line.method}>
        {line.method.slice(line.method.lastIndexOf("/") + 1)}
        {line.error && <span class="bad"> ! {reveal(line.error)}</span>}
        {line.reason && <q>{reveal(line.reason)}</q>}
      </td>
      <td>
        {keys.slice(0, 3).map((k, i) => {
          const name = k.key_base64 ? fromBase64(k.key_base64) : fromText(k.key ?? "");
          const isRange = k.range_end ?? k.range_end_base64;
          return (
            <span key={`${i} ${name}`}>
              <span class="quiet">{k.op}</span> <KeyName name={name} plain={!!isRange} />
              {isRange && "…"}{" "}
            </span>
          );
        })}
        {keys.length > 3 && <span class="quiet">{t.others(keys.length - 3)}</span>}
      </td>
      <td class="n">{line.revision ? count(line.revision) : ""}</td>
      <td class="mono">{line.from}</td>
      <td class="n">{line.took_us === undefined ? "" : `${(line.took_us / 1000).toFixed(1)} ms`}</td>
    </tr>
  );
}
