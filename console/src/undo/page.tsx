// The page Undo: the runs of changes below a prefix, and what an undo of the chosen one would do.
import { useEffect, useState } from "preact/hooks";
import { inspect, num } from "../api.ts";
import { type Bytes, fromBase64, prefixEnd, show } from "../bytes.ts";
import { here } from "../cluster.ts";
import { useFollow } from "../follow.ts";
import { count } from "../format.ts";
import { Counts } from "../jobs/job.tsx";
import { useLoad } from "../load.ts";
import { Empty, Load, Tabs } from "../parts/small.tsx";
import { Below } from "../pages/live.tsx";
import { address, change, route } from "../route.ts";
import { t } from "../texts/texts.ts";
import type { AccessAnswer } from "../types.ts";
import { Findings } from "./key.tsx";
import { type Target, timelineOf } from "./planner.ts";
import { type Applied, OnlyAPart, PreviewOf } from "./preview.tsx";
import { Reach } from "./reach.tsx";
import { union } from "./revisions.ts";
import { isChosen, Moment, Runs } from "./timeline.tsx";

const timelineEvery = 5000; // milliseconds; a search reads many revisions

export function Undo() {
  const prefix = route.value.params.p ?? "";
  return (
    <>
      <div class="bar">
        <Below />
        <span class="quiet">
          <Reach /> {num(here.value?.undo_revision) > 1 && t.beyondReach}
        </span>
      </div>
      <UndoOfPrefix key={prefix} prefix={prefix} />
    </>
  );
}

/** The address has the revisions of a run in id, or a moment in rev. With both, all changes since the run count. */
function chosenTarget(): Target | undefined {
  const { id, rev } = route.value.params;
  if (rev) return { at: Number(rev) };
  return id ? { revisions: id } : undefined;
}

function UndoOfPrefix({ prefix }: { prefix: Bytes }) {
  const { id, rev } = route.value.params;
  const [depth, setDepth] = useState(0);
  const [round, setRound] = useState(0);
  const [result, setResult] = useState<Applied>();
  const timeline = useLoad((signal) => timelineOf(prefix, depth, signal), [depth, round]);
  useFollow("timeline", timeline.follow, timelineEvery);
  const target = chosenTarget();
  const offered = timeline.data?.offered;
  const keysPrefix = timeline.data?.prefix ?? prefix;
  const [cleared, setCleared] = useState(false); // the user has taken the last tick away
  useEffect(() => {
    if (!target && offered && !cleared) change({ id: offered }, true);
  }, [!target, offered]);
  const choose = (revisions: string) => {
    setCleared(revisions === "");
    change({ id: revisions, rev: undefined });
  };
  useEffect(() => setResult(undefined), [id, rev]);
  if (timeline.error?.denied) return <OwnPrefixes />;

  const applied = (result: Applied) => {
    setResult(result);
    setRound(round + 1);
  };
  const chosen = timeline.data?.runs.filter((r) => isChosen(r, id)).map((r) => r.revisions) ?? [];
  const before = String(Number.parseInt(union([id, ...chosen]), 10) - 1);
  const tabs = [
    { id: "run", name: t.onlyThisChange, to: address("undo", { p: prefix, id }) },
    { id: "since", name: t.alsoLaterChanges, to: address("undo", { p: prefix, id, rev: before }) },
  ];
  return (
    <div class="undoing">
      <section aria-label={t.timeline}>
        <div class="titled">
          <h2>{t.timeline}</h2>
          <button type="button" class="link" data-key="r" onClick={() => setRound(round + 1)}>
            {t.refresh}
          </button>
        </div>
        <Load from={timeline}>
          {(found) => <Runs of={found} prefix={prefix} choose={choose} deeper={() => setDepth(depth + 1)} />}
        </Load>
        <Moment prefix={prefix} />
      </section>
      <section aria-label={t.preview}>
        <div class="titled">
          {id ? (
            <Tabs tabs={tabs} now={rev ? "since" : "run"} label={t.whatToUndo} />
          ) : (
            <h2>{rev ? t.changesAfter(Number(rev)) : t.preview}</h2>
          )}
        </div>
        {result && <Result {...result} prefix={prefix} />}
        {target ? (
          <PreviewOf
            key={`${id} ${rev} ${round} ${keysPrefix}`}
            prefix={keysPrefix}
            target={target}
            before={result}
            applied={applied}
          />
        ) : (
          timeline.data && <Empty>{t.chooseChange}</Empty>
        )}
      </section>
    </div>
  );
}

function Result({ tally, remarks, rest, outside, prefix }: Applied & { prefix: Bytes }) {
  const { findings, missing, unchecked } = remarks;
  const whole = tally.complete && missing === 0 && findings.length === 0 && rest === 0 && !outside;
  const revisions = union(tally.revisions);
  return (
    <>
      <div class={whole ? "result" : "warning"} role="status">
        <Counts kind="undo" of={tally} />
        {rest > 0 && t.notUndone(count(rest))} {missing > 0 && t.goneAgain(count(missing))}{" "}
        {unchecked && t.checkWithKubectl}{" "}
        {revisions && <a href={address("undo", { p: prefix, id: revisions })}>{t.undoTheUndo}</a>}
      </div>
      <Findings of={findings} />
      <OnlyAPart of={outside} />
    </>
  );
}

/** OwnPrefixes offers the prefixes that the user may read whole. */
function OwnPrefixes() {
  const access = useLoad((signal) => inspect<AccessAnswer>("access", {}, signal), []);
  const prefixes = (access.data?.readable ?? [])
    .map((r) => [fromBase64(r.key), fromBase64(r.range_end)])
    .filter(([key, end]) => end === "\0" || end >= prefixEnd(key));
  return (
    <Empty>
      {t.needsWholePrefix}
      {prefixes.map(([p]) => (
        <p key={p}>
          <a class="key" href={address("undo", { p })}>
            {show(p)}
          </a>
        </p>
      ))}
    </Empty>
  );
}
