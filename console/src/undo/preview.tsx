// The keys that an undo would change, each with a check box.
import { useState } from "preact/hooks";
import { type Bytes, fromBase64, reveal, shellQuote, show, toText } from "../bytes.ts";
import { editing, mayEdit } from "../cluster.ts";
import { count, size } from "../format.ts";
import { runJob, showCounts } from "../jobs/job.tsx";
import type { Tally } from "../jobs/tally.ts";
import { useLoad } from "../load.ts";
import { ask, Dialog } from "../parts/dialog.tsx";
import { Filter } from "../parts/form.tsx";
import { Scroll } from "../parts/scroll.tsx";
import { Empty, folder, KeyName, Load } from "../parts/small.tsx";
import { address } from "../route.ts";
import { t } from "../texts/texts.ts";
import { difference } from "../value/difference.ts";
import { Diff } from "../value/object.tsx";
import { type Remarks, Undoing } from "./apply.ts";
import { BothValues, Findings, NeedsPause, UndoCommand } from "./key.tsx";
import { type Outside, type Preview, pathOf, previewOf, previewOfKey, type Step, type Target } from "./planner.ts";

/** Applied is what an undo has done. */
export interface Applied {
  tally: Tally;
  remarks: Remarks;
  ticked: Set<string>;
  rest: number; // keys of the preview that were not ticked
  outside?: Outside;
}

interface Props {
  prefix: Bytes;
  target: Target;
  before?: Applied;
  applied: (result: Applied) => void;
}

const rowsAtOnce = 100;
const excerptLength = 60;
const actions = ["bring-back", "reset", "delete"] as const;
const colors = { "bring-back": "good", reset: "warn", delete: "bad" };

/** The planner protects the keys of living programs, and moved values, unless the user names them. */
const mayName = (s: Step) =>
  ["lock", "instance", "claim", "finished", "no-setting", "leased", "released", "last-copy"].includes(s.left ?? "");

/** matches wants each word of a filter in the key, or in the kind of its object. */
function matches(s: Step, filter: string): boolean {
  const text = `${show(fromBase64(s.key))} ${s.object?.kind ?? ""}`.toLowerCase();
  return filter
    .toLowerCase()
    .split(" ")
    .every((word) => text.includes(word));
}

function commandFor(prefix: Bytes, { at, revisions }: Target): string {
  const flag = revisions ? `--revisions ${shellQuote(revisions)}` : `--at rev:${at}`;
  return `cairn undo ${flag} ${prefix[0] === "-" ? "-- " : ""}${shellQuote(prefix)}`;
}

/** wholeTarget has each change of which the address names a revision. */
const wholeTarget = (named: Target, { revisions }: Preview): Target => (revisions ? { revisions } : named);

export function PreviewOf(props: Props) {
  const loaded = useLoad((signal) => previewOf(props.prefix, props.target, signal), []);
  return (
    <Load from={loaded}>
      {(preview) =>
        preview.too_large ? (
          <div>
            <p class="warning">{t.undoTooLarge}</p>
            <UndoCommand text={commandFor(props.prefix, props.target)} />
          </div>
        ) : (
          <>
            <NeedsPause command={preview.command} />
            <Findings of={preview.findings} />
            {preview.partial && <p class="warning">{t.startForgotten}</p>}
            {!props.before?.outside && <OnlyAPart of={preview.outside} />}
            {preview.steps.length > 0 ? (
              <Steps {...props} target={wholeTarget(props.target, preview)} preview={preview} />
            ) : (
              <Empty>{t.nothingDiffers}</Empty>
            )}
          </>
        )
      }
    </Load>
  );
}

/** OnlyAPart warns of the other side of a change, such as that of a move. */
export function OnlyAPart({ of }: { of?: Outside }) {
  if (!of) return null;
  if (of.keys === 0) return <p class="warning">{t.outsideUnchecked}</p>;
  const example = show(fromBase64(of.example));
  return (
    <div>
      <p class="warning">{t.onlyAPart(count(of.keys), count(of.deleted), example)}</p>
      <UndoCommand text={commandFor(fromBase64(of.folder), { revisions: of.revisions })} />
      <p>
        <a href={address("undo", { p: fromBase64(of.both ?? of.folder), id: of.revisions })}>
          {of.both === undefined ? t.previewOtherSide : t.previewBothSides}
        </a>
      </p>
    </div>
  );
}

function Steps({ prefix, target, before, applied, preview }: Props & { preview: Preview }) {
  const [typedFilter, setFilter] = useState<Bytes>("");
  const filter = typedFilter.split(" ").map(show).join(" ");
  const shown = filter ? preview.steps.filter((s) => matches(s, filter)) : preview.steps;
  const planned = shown.filter((s) => !s.left);
  const left = shown.filter((s) => s.left);
  // Since a moment, others may have written on purpose. So only deleted keys are ticked, as in `cairn undo --at`.
  const usual = (s: Step) => !preview.command && (target.revisions || s.action === "bring-back");
  // After an undo, the keys that remain are those that the user did not want, and those that it has not reached.
  const suggested = (s: Step) => (before ? before.ticked.has(s.key) : usual(s));
  const [marked, setTicked] = useState(() => planned.filter(suggested));
  // A key that the filter hides keeps its tick, but is not written.
  const ticked = filter ? marked.filter((s) => matches(s, filter)) : marked;
  const summary = actions
    .map((action) => [action, ticked.filter((s) => s.action === action).length] as const)
    .filter(([, n]) => n > 0)
    .map(([action, n]) => t.planned[action](count(n)))
    .join(" ");
  const run = async () => {
    const named = ticked.some((s) => s.left);
    const lost = ticked.filter((s) => s.left === "last-copy");
    const tickedKeys = new Set(ticked.map((s) => s.key));
    // The member leaves these alone. Afterwards, the user can tick them as last copies.
    const kept = ticked.filter((s) => !s.left && s.origin && !tickedKeys.has(s.origin));
    const example = (steps: Step[]) => show(fromBase64(steps[0].key));
    const text = (
      <>
        <p>
          {summary} {t.laterWritesStay}
        </p>
        {ticked.some((s) => s.left && s.left !== "last-copy") && <p class="bad">{t.namedWarning}</p>}
        {lost.length > 0 && <p class="bad">{t.lastCopiesLost(count(lost.length), example(lost))}</p>}
        {kept.length > 0 && <p class="warning">{t.lastCopiesStay(count(kept.length), example(kept))}</p>}
        <OnlyAPart of={preview.outside} />
      </>
    );
    const title = t.jobTitle(t.undo, prefix ? show(prefix) : t.everything);
    if (!(await ask(title, text, t.apply, named || ticked.some((s) => s.action === "delete")))) return;
    const undoing = new Undoing(prefix, target, preview.revision);
    const view = location.hash;
    const tally = await runJob(title, "undo", ticked.length, (tally) => undoing.run(ticked, tally));
    if (location.hash !== view) return showCounts(title, "undo", tally); // the user has gone back
    const unfinished = tally.notTried + tally.unknown > 0;
    applied({
      tally,
      remarks: undoing.remarks,
      ticked: unfinished ? tickedKeys : new Set(),
      rest: preview.steps.length - ticked.length,
      outside: preview.outside,
    });
  };
  const table = { target, ticked: marked, setTicked };
  return (
    <>
      <div class="bar">
        {preview.steps.length > 1 && (
          <Filter
            name="undo-filter"
            type="search"
            label={t.filterSteps}
            placeholder={t.filterSteps}
            value={typedFilter}
            onChange={setFilter}
          />
        )}
        <span class="total">
          {summary || t.nothingTicked} {left.length > 0 && t.keysLeftAlone(count(left.length))}{" "}
          {shown.length < preview.steps.length && t.filteredOut(count(preview.steps.length - shown.length))}
        </span>
        {!editing.value && <span class="quiet">{mayEdit.value ? t.undoNeedsEditing : t.lookOnly}</span>}
        <button type="button" class="main" disabled={!editing.value || ticked.length === 0} onClick={run}>
          {t.apply}
        </button>
      </div>
      {planned.length > 0 && <StepTable {...table} steps={planned} />}
      {left.length > 0 && <StepTable {...table} steps={left} />}
    </>
  );
}

interface TableProps {
  steps: Step[]; // all are planned, or all are left alone
  target: Target;
  ticked: Step[];
  setTicked: (steps: Step[]) => void;
}

function StepTable({ steps, target, ticked, setTicked }: TableProps) {
  const [rows, setRows] = useState(rowsAtOnce);
  const [compared, setCompared] = useState<Bytes>();
  const isTicked = new Set(ticked);
  const all = steps.every((s) => isTicked.has(s));
  const isListed = new Set(steps);
  const hasObjects = steps.some((s) => s.object);
  const title = steps[0].left ? t.whyLeftAlone : t.undoDoes;
  return (
    <Scroll label={title}>
      <table>
        <thead>
          <tr>
            <td>
              {!steps[0].left && (
                <input
                  type="checkbox"
                  aria-label={t.tickAll}
                  checked={all}
                  onChange={() => setTicked([...ticked.filter((s) => !isListed.has(s)), ...(all ? [] : steps)])}
                />
              )}
            </td>
            {hasObjects && <th class="narrow">{t.objectKind}</th>}
            <th>{hasObjects ? t.objectName : t.key}</th>
            <th class={steps[0].left ? "" : "narrow"}>{title}</th>
            <th>{t.valueByUndo}</th>
            <td />
          </tr>
        </thead>
        <tbody>
          {steps.slice(0, rows).map((s) => (
            <tr key={s.key}>
              <td>
                <input
                  type="checkbox"
                  aria-label={show(fromBase64(s.key))}
                  disabled={!!s.left && !mayName(s)}
                  checked={isTicked.has(s)}
                  onChange={() => setTicked(isTicked.has(s) ? ticked.filter((o) => o !== s) : [...ticked, s])}
                />
              </td>
              {hasObjects && <td>{reveal(s.object?.kind ?? "")}</td>}
              <td>
                <StepName step={s} />
              </td>
              <td class={s.left ? "" : colors[s.action]}>{s.left ? t.reasons[s.left] : t.undoActions[s.action]}</td>
              <td class="change mono">{s.diff ? <Diff lines={s.diff} /> : describe(s)}</td>
              <td class="n">
                <button type="button" class="link" onClick={() => setCompared(fromBase64(s.key))}>
                  {t.compare}
                </button>
              </td>
            </tr>
          ))}
        </tbody>
      </table>
      {steps.length > rows && (
        <button type="button" class="link" onClick={() => setRows(2 * rows)}>
          {t.others(steps.length - rows)}
        </button>
      )}
      {compared && <Comparison key_={compared} target={target} onClose={() => setCompared(undefined)} />}
    </Scroll>
  );
}

function StepName({ step }: { step: Step }) {
  const key = fromBase64(step.key);
  if (!step.object) return <KeyName name={key} />;
  return (
    <a class="key" title={show(key)} href={address("keys", { p: folder(key), k: key })}>
      {reveal(pathOf(step.object))}
    </a>
  );
}

function describe({ now, old }: Step): string {
  const [a, b] = [fromBase64(now?.bytes), fromBase64(old?.bytes)];
  if (now && old && a.length === now.size && b.length === old.size) return difference(a, b);
  return [now, old]
    .map((value) => {
      if (!value) return "–";
      const text = now && old ? "" : toText(fromBase64(value.bytes))?.replace(/\s+/g, " ");
      if (!text) return size(value.size);
      return reveal(text.length > excerptLength ? `${text.slice(0, excerptLength)}…` : text);
    })
    .join(" → ");
}

function Comparison({ key_, target, onClose }: { key_: Bytes; target: Target; onClose: () => void }) {
  const whole = useLoad((signal) => previewOfKey(key_, target, signal), [key_]);
  return (
    <Dialog title={show(key_)} wide onClose={onClose}>
      <Load from={whole}>{({ steps }) => <BothValues step={steps[0]} />}</Load>
    </Dialog>
  );
}
