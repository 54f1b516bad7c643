// The buttons that bring back the old value of one key.
import { useState } from "preact/hooks";
import { type Bytes, fromBase64, reveal, toText } from "../bytes.ts";
import { count } from "../format.ts";
import { useLoad } from "../load.ts";
import { Dialog, tell, tellError } from "../parts/dialog.tsx";
import { Command, Load } from "../parts/small.tsx";
import { t } from "../texts/texts.ts";
import { Compare } from "../value/compare.tsx";
import { formOf } from "../value/editable.ts";
import { detect } from "../value/formats.ts";
import { CompareObjects } from "../value/object.tsx";
import { applyToKey, type Outcome, previewOfKey, type Step } from "./planner.ts";

/** undoAction is the button of a note. It takes back the write that made a revision. */
export function undoAction(key: Bytes, revision: number, changed: () => void) {
  const run = () =>
    applyToKey(key, { at: revision - 1 }, revision).then((done) => tellOutcome(key, done, changed), tellError);
  return { name: t.undo, run };
}

function tellOutcome(key: Bytes, done: Outcome, changed: () => void): void {
  const findings = (done.findings ?? []).map((f) => reveal(f, "\n"));
  const revision = Number(done.revisions);
  if (done.error || done.missing) {
    tell(done.error ?? t.goneAgain("1"), undefined, true);
  } else if (done.written > 0) {
    tell([t.restored(count(revision)), ...findings].join(" "), undoAction(key, revision, changed));
  } else {
    const why = done.left ? t.leftAlone(t.reasons[done.left]) : t.nothingDiffers;
    tell([why, ...findings].join(" "), undefined, true);
  }
  changed();
}

interface RestoreProps {
  key_: Bytes;
  revision: number;
  until: number; // the last revision with this version: a compaction may have removed its first one
  onClose: () => void;
  onSaved: () => void;
}

/** Restore writes an older value again, after the user has seen the difference. */
export function Restore({ key_, revision, until, onClose, onSaved }: RestoreProps) {
  const target = { at: until };
  const preview = useLoad((signal) => previewOfKey(key_, target, signal), [key_, until]);
  const [busy, setBusy] = useState(false);
  const step = preview.data?.steps[0];
  const save = async () => {
    setBusy(true);
    try {
      const done = await applyToKey(key_, target, preview.data?.revision ?? 0);
      tellOutcome(key_, done, onSaved);
      if (done.written > 0) onClose();
      else preview.refresh();
    } catch (e) {
      tellError(e);
    }
    setBusy(false);
  };
  return (
    <Dialog title={t.restoreRevision(count(revision))} wide changes onClose={onClose}>
      <Load from={preview}>{() => <BothValues step={step} />}</Load>
      {step?.left && <p class="warning">{t.leftAlone(t.reasons[step.left])}</p>}
      <NeedsPause command={preview.data?.command} />
      <Findings of={preview.data?.findings} />
      <footer>
        {step?.leased && !step.left && <span class="quiet grow">{t.keepsLease}</span>}
        <button type="button" onClick={onClose}>
          {t.cancel}
        </button>
        <button
          type="button"
          class="main"
          disabled={busy || !step || !!step.left || !!preview.data?.command}
          onClick={save}
        >
          {t.restore}
        </button>
      </footer>
    </Dialog>
  );
}

export const Findings = ({ of = [] }: { of?: string[] }) =>
  of.length > 0 ? <p class="warning lines">{reveal(of.join("\n"), "\n")}</p> : null;

export const NeedsPause = ({ command }: { command?: string }) =>
  command ? (
    <div>
      <p class="warning">{t.needsPause}</p>
      <Command text={command} />
    </div>
  ) : null;

/** BothValues shows the present value beside the old one. It needs a step of previewOfKey. */
export function BothValues({ step }: { step: Step | undefined }) {
  if (!step) return <p class="text">{t.nothingDiffers}</p>;
  const [now, old] = [fromBase64(step.now?.bytes), fromBase64(step.old?.bytes)];
  const [left, right] = [toText(now), toText(old)];
  const format = detect(old || now, fromBase64(step.key));
  // Another form could hide the only difference, such as that of the line ends.
  const tidied = [left ?? "", right ?? ""].map((text) => formOf(text, format).shown(text));
  return (
    <>
      <div class="columns quiet">
        <span>{step.now ? t.present(count(step.now.revision)) : t.keyIsDeleted}</span>
        <span>{step.old ? t.afterUndo : t.deletedByUndo}</span>
      </div>
      {step.object || format === "kubernetes" ? (
        <CompareObjects before={now} after={old} />
      ) : left !== undefined && right !== undefined ? (
        <Compare
          before={tidied[0] === tidied[1] ? left : tidied[0]}
          after={tidied[0] === tidied[1] ? right : tidied[1]}
          format={format}
          readOnly
          label={t.value}
        />
      ) : (
        <p class="text">{t.bytesOf(count(now.length), count(old.length))}</p>
      )}
    </>
  );
}
