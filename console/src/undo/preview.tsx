// The keys that an undo would change, each with a check box.
import { useState } from "preact/hooks";
import { type Bytes, fromBase64, reveal, shellQuote, show, toText } from "../bytes.ts";
import { editing } from "../cluster.ts";
import { count, size } from "../format.ts";
import { useLoad } from "../load.ts";
import { ask, Dialog, tellError } from "../parts/dialog.tsx";
import { Scroll } from "../parts/scroll.tsx";
import { Command, Empty, KeyName, Load } from "../parts/small.tsx";
import { t } from "../texts/texts.ts";
import { difference } from "../value/difference.ts";
import { BothValues, Findings } from "./key.tsx";
import { apply, type Outcome, type Preview, previewOf, previewOfKey, type Step, type Target } from "./planner.ts";

interface Props {
  prefix: Bytes;
  target: Target;
  suggests: boolean; // false after an undo: the keys that remain are those that the user did not want
  applied: (done: Outcome, ticked: number) => void;
}

const rowsAtOnce = 100;
const excerptLength = 60;
const actions = ["bring-back", "reset", "delete"] as const;
const colors = { "bring-back": "good", reset: "warn", delete: "bad" };

/** The planner protects the keys of living programs, unless the user names them. */
const mayName = (s: Step) => s.left === "lock" || s.left === "instance" || s.left === "leased";

function commandFor(prefix: Bytes, { at, revisions }: Target): string {
  const flag = revisions ? `--revisions ${shellQuote(revisions)}` : `--at rev:${at}`;
  return `cairn undo ${flag} ${prefix[0] === "-" ? "-- " : ""}${shellQuote(prefix)}`;
}

export function PreviewOf(props: Props) {
  const loaded = useLoad((signal) => previewOf(props.prefix, props.target, signal), []);
  return (
    <Load from={loaded}>
      {(preview) =>
        preview.too_large ? (
          <div>
            <p class="warning">{t.undoTooLarge}</p>
            <Command text={commandFor(props.prefix, props.target)} />
          </div>
        ) : (
          <>
            <Findings of={preview.findings} />
            {preview.steps.length > 0 ? <Steps {...props} preview={preview} /> : <Empty>{t.nothingDiffers}</Empty>}
          </>
        )
      }
    </Load>
  );
}

function Steps({ prefix, target, suggests, applied, preview }: Props & { preview: Preview }) {
  const planned = preview.steps.filter((s) => !s.left);
  const left = preview.steps.filter((s) => s.left);
  // Since a moment, others may have written on purpose. So only deleted keys are ticked, as in `cairn undo --at`.
  const suggested = (s: Step) => suggests && (target.revisions || s.action === "bring-back");
  const [ticked, setTicked] = useState(() => planned.filter(suggested));
  const [busy, setBusy] = useState(false);
  const summary = actions
    .map((action) => [action, ticked.filter((s) => s.action === action).length] as const)
    .filter(([, n]) => n > 0)
    .map(([action, n]) => t.planned[action](count(n)))
    .join(" ");
  const run = async () => {
    const named = ticked.some((s) => s.left);
    const text = (
      <>
        <p>
          {summary} {t.laterWritesStay}
        </p>
        {named && <p class="bad">{t.namedWarning}</p>}
      </>
    );
    const title = t.jobTitle(t.undo, prefix ? show(prefix) : t.everything);
    if (!(await ask(title, text, t.apply, named || ticked.some((s) => s.action === "delete")))) return;
    setBusy(true);
    await apply(prefix, target, preview.revision, ticked).then((done) => applied(done, ticked.length), tellError);
    setBusy(false);
  };
  const table = { target, ticked, setTicked };
  return (
    <>
      <div class="bar">
        <span class="total">
          {summary || t.nothingTicked} {left.length > 0 && t.keysLeftAlone(count(left.length))}
        </span>
        {!editing.value && <span class="quiet">{t.undoNeedsEditing}</span>}
        <button type="button" class="main" disabled={!editing.value || busy || ticked.length === 0} onClick={run}>
          {t.apply}
        </button>
      </div>
      {busy && <progress aria-label={t.apply} />}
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
                  onChange={() => setTicked([...ticked.filter((s) => s.left), ...(all ? [] : steps)])}
                />
              )}
            </td>
            <th>{t.key}</th>
            <th>{title}</th>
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
              <td>
                <KeyName name={fromBase64(s.key)} />
              </td>
              <td class={s.left ? "" : colors[s.action]}>{s.left ? t.reasons[s.left] : t.undoActions[s.action]}</td>
              <td class="change mono">{describe(s)}</td>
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
