// Access: may X read Y? Who may?
import { inspect, num } from "../api.ts";
import { type Bytes, asName, range, show, toBase64 } from "../bytes.ts";
import { report } from "../cluster.ts";
import { useLoad } from "../load.ts";
import { Filter } from "../parts/form.tsx";
import { Choice, Command, Load, Tabs } from "../parts/small.tsx";
import { address, change, route } from "../route.ts";
import { t } from "../texts/texts.ts";
import type { AccessAnswer, Grant, Interval } from "../types.ts";
import { rangeName, rangeOf } from "./ranges.ts";
import { Roles, Users } from "./users.tsx";

export function Access() {
  const r = report.value;
  const part = route.value.page.split("/")[1] ?? (r?.auth_enabled ? "ask" : "users");
  const tabs = [
    ...(r?.auth_enabled ? [{ id: "ask", name: t.mayWho, to: address("access") }] : []),
    ...(r?.root
      ? [
          { id: "users", name: t.users, to: address("access/users") },
          { id: "roles", name: t.roles, to: address("access/roles") },
        ]
      : []),
  ];
  return (
    <>
      <header class="bar">
        <Tabs tabs={tabs} now={part} label={t.pages.access} />
      </header>
      {r && !r.auth_enabled && <Off />}
      {part === "ask" ? <Question /> : part === "roles" ? <Roles /> : r?.root ? <Users /> : null}
    </>
  );
}

const Off = () => (
  <section class="narrow">
    <p>{t.authIsOff}</p>
    <Command text="cairn ctl user add root" />
    <Command text="cairn ctl auth enable" />
  </section>
);

function Question() {
  const { user = "", do: verb = "read", k = "" } = route.value.params;
  const root = report.value?.root;
  const write = verb === "write";
  const wanted = k ? rangeOf(show(k)) : range("");
  const one = useLoad(
    (signal) => inspect<AccessAnswer>("access", { user: asName(user), ...wanted, write }, signal),
    [user, write, k],
  );
  const all = useLoad(
    async (signal) =>
      root && k ? inspect<AccessAnswer>("access", { everybody: true, ...wanted, write }, signal) : undefined,
    [write, k, root],
  );
  return (
    <section>
      <div class="bar question">
        <span>{t.may}</span>
        {root ? (
          <Filter
            name="access-user"
            class="mono"
            label={t.user}
            placeholder={report.value?.user || t.user}
            value={user}
            onChange={(user) => change({ user }, true)}
          />
        ) : (
          <strong>{report.value?.user}</strong>
        )}
        <Choice
          label={t.doWhat}
          value={verb}
          options={[
            ["read", t.read],
            ["write", t.write],
          ]}
          onChange={(v) => change({ do: v === "read" ? undefined : v }, true)}
        />
        <span class="subject">
          <Filter
            name="access-key"
            class="grow mono"
            data-key="/"
            label={t.key}
            placeholder={t.keyOrPrefix}
            value={k}
            onChange={(k) => change({ k }, true)}
          />
          <span>{t.questionMark}</span>
        </span>
      </div>
      <Load from={one}>
        {(a) => (
          <>
            {k && (
              <p class="answer">
                <strong class={a.allowed ? "" : "bad"}>{a.allowed ? t.yes : t.no}</strong>{" "}
                {a.allowed ? a.by && <By g={a.by} /> : t.noRoleAllows}
              </p>
            )}
            <div class="two">
              <Ranges name={t.mayRead} of={a.readable} />
              <Ranges name={t.mayWrite} of={a.writable} />
            </div>
          </>
        )}
      </Load>
      {all.data && (
        <>
          <h2>
            {write ? t.whoWrites : t.whoReads}{" "}
            <span class="quiet">{t.ofUsers(all.data.users?.length ?? 0, num(all.data.user_count))}</span>
          </h2>
          <ul class="plain">
            {(all.data.users ?? []).map((u) => (
              <li key={u.user}>
                <strong>{u.user}</strong> {u.by && <By g={u.by} />}
              </li>
            ))}
          </ul>
        </>
      )}
    </section>
  );
}

const By = ({ g }: { g: Grant }) => (
  <span>{t.roleHas(g.role ?? "", t.permissions[(g.permission ?? "READ") as "READ"], rangeName(g))}</span>
);

const Ranges = ({ name, of = [] }: { name: string; of?: Interval[] }) => (
  <div>
    <h2>{name}</h2>
    {of.length === 0 ? (
      <p class="quiet">{t.nothing}</p>
    ) : (
      <ul class="plain mono">
        {of.map((i) => (
          <li key={`${i.key} ${i.range_end}`}>{rangeName(i)}</li>
        ))}
      </ul>
    )}
  </div>
);

/** MayI is the tab "Access" of a key. */
export function MayI({ key_ }: { key_: Bytes }) {
  const found = useLoad(
    async (signal) => {
      const one = (write: boolean) =>
        inspect<AccessAnswer>("access", { key: toBase64(key_), write, everybody: report.value?.root }, signal);
      return Promise.all([one(false), one(true)]);
    },
    [key_],
  );
  return (
    <Load from={found}>
      {(answers) => (
        <>
          {answers.map((a, i) => (
            <section key={i === 0 ? "read" : "write"}>
              <h2>{i === 0 ? t.whoReads : t.whoWrites}</h2>
              {report.value?.root ? (
                <ul class="plain">
                  {(a.users ?? []).map((u) => (
                    <li key={u.user}>
                      <strong>{u.user}</strong> {u.by && <By g={u.by} />}
                    </li>
                  ))}
                </ul>
              ) : (
                <p>
                  {a.allowed ? t.youMay : t.youMayNot} {a.by && <By g={a.by} />}
                </p>
              )}
            </section>
          ))}
        </>
      )}
    </Load>
  );
}
