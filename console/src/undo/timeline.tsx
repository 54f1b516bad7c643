// The choice of a moment: a run of changes, a time, or a revision.
import { useState } from "preact/hooks";
import { type Int64, inspect, num } from "../api.ts";
import { type Bytes, fromBase64, range, reveal } from "../bytes.ts";
import { count, span } from "../format.ts";
import { Empty, KeyName, Time } from "../parts/small.tsx";
import { eachChange } from "../past.ts";
import { address, go, route } from "../route.ts";
import { t } from "../texts/texts.ts";
import { parseMoment } from "./moment.ts";
import { pathOf, type Timeline } from "./planner.ts";

export function Runs({ of, prefix, deeper }: { of: Timeline; prefix: Bytes; deeper: () => void }) {
  return (
    <div class="runs">
      {of.runs.length === 0 && <Empty>{t.noChangesAfter(count(of.after))}</Empty>}
      {of.runs.map((r) => (
        <a
          key={`${r.kind} ${r.first}`}
          class={r.kind}
          href={address("undo", { p: prefix, id: r.revisions })}
          aria-current={r.revisions === route.value.params.id || undefined}
        >
          <b>{r.object ? t.objectRuns[r.kind](reveal(r.object.kind)) : t.runs[r.kind](count(r.keys))}</b>
          <span class="quiet">
            {r.time > 0 ? <Time ms={r.time} /> : `${t.revision} ${count(r.first)}`}
            {r.user && ` · ${reveal(r.user)}`}
          </span>
          {r.object ? <span class="key">{reveal(pathOf(r.object))}</span> : <KeyName name={fromBase64(r.key)} plain />}
          {r.object && r.keys > 1 && <span class="quiet">{t.moreObjects(count(r.keys - 1))}</span>}
          {r.repeats && <span class="quiet">{t.earlierWrites(count(r.repeats))}</span>}
          {r.partial && <span class="warn">{t.mayBeLonger}</span>}
        </a>
      ))}
      {of.runs.length > 0 && of.after > 1 && <p class="quiet">{t.searchedAfter(count(of.after))}</p>}
      {of.more && (
        <button type="button" class="link" onClick={deeper}>
          {t.older}
        </button>
      )}
    </div>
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
    changed && t.uncertainTime(count(earliest), count(latest)),
    skewSeconds >= 1 && t.clocksDiffer(span(skewSeconds)),
    found.doubt,
  ];
  return [earliest, warnings.filter(Boolean).join(" ")];
}

export function Moment({ prefix }: { prefix: Bytes }) {
  const [text, setText] = useState("");
  const [warning, setWarning] = useState({ text: "", view: "" });
  const warn = (text: string) => setWarning({ text, view: location.hash });
  const choose = async (e: Event) => {
    e.preventDefault();
    const moment = parseMoment(text, new Date());
    if (moment === undefined) return warn(t.noMoment);
    try {
      const [revision, doubt] = moment instanceof Date ? await revisionAt(prefix, moment.getTime()) : [moment, ""];
      go("undo", { p: prefix, rev: String(revision) });
      warn(doubt);
    } catch (error) {
      warn((error as Error).message);
    }
  };
  return (
    <form onSubmit={choose}>
      <div class="bar">
        <label class="grow">
          {t.otherMoment}
          <input value={text} placeholder="14:05, rev:812" onInput={(e) => setText(e.currentTarget.value)} />
        </label>
        <button type="submit">{t.showMoment}</button>
      </div>
      {warning.text && warning.view === address("undo", route.value.params) && (
        <p class="warning" role="alert">
          {warning.text}
        </p>
      )}
    </form>
  );
}
