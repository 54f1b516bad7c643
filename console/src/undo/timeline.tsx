// The choice of a moment: a run of changes, a time, or a revision.
import { useState } from "preact/hooks";
import { type Int64, inspect, num } from "../api.ts";
import { type Bytes, fromBase64, range, reveal } from "../bytes.ts";
import { report } from "../cluster.ts";
import { count, span } from "../format.ts";
import { Field, Form, useForm } from "../parts/form.tsx";
import { Empty, explain, KeyName, Time } from "../parts/small.tsx";
import { eachChange } from "../past.ts";
import { address, go, route } from "../route.ts";
import { t } from "../texts/texts.ts";
import { parseMoment } from "./moment.ts";
import { type Kinds, pathOf, type Run, type Timeline } from "./planner.ts";
import { isList, union, without } from "./revisions.ts";

const kindsOf = (of: Kinds) => (["deleted", "changed", "added"] as const).filter((kind) => of[kind] > 0);

const countsOf = (of: Kinds) =>
  kindsOf(of)
    .map((kind) => t.runs[kind](count(of[kind])))
    .join(t.betweenCounts);

function titleOf(r: Run): string {
  const kinds = kindsOf(r);
  if (r.release) return t.releaseUninstalled;
  if (!r.object || kinds.length > 1) return countsOf(r);
  return t.objectRuns[kinds[0] ?? "deleted"](r.subjects.length > 1 ? t.objects(count(r.keys)) : reveal(r.object.kind));
}

const colorOf = (of: Kinds) => (of.deleted > 0 ? "deletion" : of.changed > 0 ? "overwrite" : "creation");

/** Subjects names what a run has hit: a release, a folder, or the keys themselves. */
function Subjects({ of: r }: { of: Run }) {
  const rest = r.keys - r.subjects.length;
  if (r.release) return <span class="key">{reveal(r.release)}</span>;
  if (!r.object && rest > 0 && r.folder) return <KeyName name={fromBase64(r.folder)} plain />;
  if (!r.object && rest > 0 && r.subjects.length === 1) return <span class="key">{t.noCommonFolder}</span>;
  return (
    <>
      {r.subjects.map(({ key, object }) =>
        object ? (
          <span key={key} class="key">
            {reveal(r.subjects.length > 1 ? `${object.kind} ${pathOf(object)}` : pathOf(object))}
          </span>
        ) : (
          <KeyName key={key} name={fromBase64(key)} plain />
        ),
      )}
      {rest > 0 && <span class="quiet">{(r.object ? t.moreObjects : t.furtherKeys)(count(rest))}</span>}
    </>
  );
}

/** isChosen tells whether some revisions have a change. For a marked change, one of them is enough. */
export function isChosen(r: Run, revisions: string | undefined): boolean {
  const rest = without(r.revisions, revisions ?? "");
  return r.command ? rest !== r.revisions : rest === "";
}

interface Choice {
  prefix: Bytes;
  choose: (revisions: string) => void;
}

function Row({ of: r, prefix, choose }: { of: Run } & Choice) {
  const { id } = route.value.params;
  const chosen = isChosen(r, id);
  const command = r.command && (t.commands[r.command] ?? r.command);
  const user = r.other_user ? t.anotherUser : reveal(r.user);
  const { parts = [] } = r;
  const hasChosen = parts.some((p) => String(p.revision) === id);
  const link = (revisions: string) => ({
    href: address("undo", { p: prefix, id: revisions }),
    "aria-current": revisions === id || undefined,
  });
  return (
    <div>
      <input
        type="checkbox"
        aria-label={t.chooseToo(r.first)}
        checked={chosen}
        onChange={() => choose(chosen ? without(id, r.revisions) : union([id, r.revisions]))}
      />
      <a class={colorOf(r)} {...link(r.revisions)} aria-current={chosen || undefined}>
        <b>{titleOf(r)}</b>
        <span class="quiet">
          {r.time > 0 ? <Time ms={r.time} /> : `${t.revision} ${r.first}`}
          {user && ` · ${user}`}
          {command && ` · ${command}`}
        </span>
        <Subjects of={r} />
        {r.leased && <span class="quiet">{t.hadLease}</span>}
        {r.repeats && <span class="quiet">{t.earlierWrites(count(r.repeats))}</span>}
        {r.partial && <span class="warn">{t.mayBeLonger}</span>}
      </a>
      {parts.length > 0 && (chosen || hasChosen) && (
        <details open={hasChosen} style={{ margin: "4px 0 4px 32px" }}>
          <summary>{t.chooseRequest(count(r.requests))}</summary>
          {parts.map((p) => (
            <a key={p.revision} class={colorOf(p)} {...link(String(p.revision))}>
              <span>{t.onlyRevision(p.revision)}</span>
              <span class="quiet">{countsOf(p)}</span>
              <KeyName name={fromBase64(p.prefix)} plain />
            </a>
          ))}
          {parts.length < r.requests && <p class="quiet">{t.olderParts(r.first)}</p>}
        </details>
      )}
    </div>
  );
}

/** whyNoUser explains the rows that name no user. */
function whyNoUser({ runs, no_users }: Timeline): string {
  if (runs.every((r) => r.user) || !report.value) return "";
  if (!report.value.auth_enabled) return t.noUsersWithoutAuth;
  if (no_users) return t.usersNotTold;
  const unknown = runs.some((r) => !r.user && !r.other_user);
  return [unknown && t.userNotKnown, runs.some((r) => r.other_user) && t.onlyRootSeesUsers].filter(Boolean).join(" ");
}

export function Runs({ of, deeper, ...choice }: { of: Timeline; deeper: () => void } & Choice) {
  const why = whyNoUser(of);
  return (
    <>
      <div class="runs">
        {of.runs.length === 0 && <Empty>{t.noChangesAfter(of.after)}</Empty>}
        {of.runs.map((r) => (
          <Row key={r.first} of={r} {...choice} />
        ))}
        {of.runs.length > 0 && of.after > 1 && <p class="quiet">{t.searchedAfter(of.after)}</p>}
        {of.more && (
          <button type="button" class="link" onClick={deeper}>
            {t.older}
          </button>
        )}
      </div>
      {why && <p class="quiet">{why}</p>}
    </>
  );
}

interface RevisionAnswer {
  revision: Int64;
  latest: Int64;
  doubt?: string;
  now: Int64;
}

/** revisionAt warns if keys of the prefix have changed so close to the time that their order is not known. */
async function revisionAt(prefix: Bytes, time: number): Promise<[revision: number, warning: string]> {
  const asked = Date.now();
  const found = await inspect<RevisionAnswer>("revision", { ...range(prefix), time, accept_doubt: true });
  const skewSeconds = Math.max(asked - num(found.now), num(found.now) - Date.now()) / 1000;
  const [earliest, latest] = [num(found.revision), num(found.latest)];
  let changed = false;
  await eachChange({ ...range(prefix), from: earliest + 1, to: latest }, () => {
    changed = true;
  });
  const warnings = [
    changed && t.uncertainTime(earliest, latest),
    skewSeconds >= 1 && t.clocksDiffer(span(skewSeconds)),
    found.doubt,
  ];
  return [earliest, warnings.filter(Boolean).join(" ")];
}

export function Moment({ prefix }: { prefix: Bytes }) {
  const [warning, setWarning] = useState({ text: "", view: "" });
  const form = useForm("undo-moment", { moment: "" }, async (values) => {
    setWarning({ text: "", view: "" });
    const moment = parseMoment(values.moment, new Date());
    const list = values.moment.replaceAll(" ", "");
    if (moment === undefined && isList(list)) return go("undo", { p: prefix, id: union([list]) });
    if (moment === undefined) throw new Error(t.noMoment);
    // A read changes nothing, whatever becomes of it.
    const asRefusal = (e: unknown) => Promise.reject(new Error(explain(e)));
    const [revision, text] =
      moment instanceof Date ? await revisionAt(prefix, moment.getTime()).catch(asRefusal) : [moment, ""];
    go("undo", { p: prefix, rev: String(revision) });
    setWarning({ text, view: location.hash });
  });
  const typed = parseMoment(form.values.moment, new Date());
  return (
    <Form of={form}>
      <div class="bar">
        <Field of={form} name="moment" label={t.otherMoment} placeholder="14:05, rev:812, 83-87" />
        <button type="submit">{t.showMoment}</button>
      </div>
      {typeof typed === "number" && (
        <a href={address("undo", { p: prefix, id: String(typed) })}>{t.onlyRevision(typed)}</a>
      )}
      {warning.text && warning.view === address("undo", route.value.params) && (
        <p class="warning" role="alert">
          {warning.text}
        </p>
      )}
    </Form>
  );
}
