// The buttons that bring back the old value of one key.
import { type Bytes, fromBase64, fromText, reveal, shellQuote, toText } from "../bytes.ts";
import { here, report } from "../cluster.ts";
import { count } from "../format.ts";
import { useLoad } from "../load.ts";
import { Dialog, tell } from "../parts/dialog.tsx";
import { Form, Submit, tellNotChanged, useForm } from "../parts/form.tsx";
import { Command, Load } from "../parts/small.tsx";
import { t } from "../texts/texts.ts";
import { Compare } from "../value/compare.tsx";
import { compact, detect, type Format, isJSON, tidy } from "../value/formats.ts";
import { splitLines } from "../value/lineends.ts";
import { CompareObjects } from "../value/object.tsx";
import { applyToKey, type Outcome, previewOfKey, type Reason, type Step } from "./planner.ts";

/** undoAction is the button of a note. It takes back the write that made a revision. */
export function undoAction(key: Bytes, revision: number, changed: () => void) {
  const run = () =>
    applyToKey(key, { at: revision - 1 }, revision).then((done) => tellOutcome(key, done, changed), tellNotChanged);
  return { name: t.undo, run };
}

function tellOutcome(key: Bytes, done: Outcome, changed: () => void): void {
  const findings = (done.findings ?? []).map((f) => reveal(f, "\n"));
  const revision = Number(done.revisions);
  if (done.unsure) {
    tell(t.answerLost(done.error ?? ""), undefined, true);
  } else if (done.error || done.missing) {
    tell(done.error ?? t.goneAgain("1"), undefined, true);
  } else if (done.written > 0) {
    tell([t.restored(revision), ...findings].join(" "), undoAction(key, revision, changed));
  } else {
    const [left = "unchanged"] = Object.keys(done.left) as Reason[];
    const why = left === "unchanged" ? t.nothingDiffers : t.leftAlone(t.reasons[left]);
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
  const step = preview.data?.steps[0];
  const form = useForm("restore", {}, async (_, unanswered) => {
    const done = await applyToKey(key_, target, preview.data?.revision ?? 0);
    tellOutcome(key_, done, onSaved);
    if (done.left.unchanged && unanswered.length > 0) tell(t.done); // the earlier attempt has written it
    if (done.written > 0 || done.left.unchanged) onClose();
    else preview.refresh();
  });
  const footer = (
    <footer>
      {step?.leased && !step.left && <span class="quiet grow">{t.keepsLease}</span>}
      <button type="button" onClick={onClose}>
        {t.cancel}
      </button>
      <Submit of={form} disabled={!step || !!step.left || !!preview.data?.command}>
        {t.restore}
      </Submit>
    </footer>
  );
  return (
    <Dialog title={t.restoreRevision(revision)} wide changes onClose={onClose}>
      <Load from={preview}>{() => <BothValues step={step} />}</Load>
      {step?.left && <p class="warning">{t.leftAlone(t.reasons[step.left])}</p>}
      <NeedsPause command={preview.data?.command} />
      <Findings of={preview.data?.findings} />
      <Form of={form} footer={footer} />
    </Dialog>
  );
}

export const Findings = ({ of = [] }: { of?: string[] }) =>
  of.length > 0 ? <p class="warning lines">{reveal(of.join("\n"), "\n")}</p> : null;

/** UndoCommand names this member in a command. Otherwise the command would change the cluster at localhost. */
export function UndoCommand({ text }: { text: string }) {
  const endpoint = shellQuote(fromText(here.value?.client_urls?.[0] ?? location.origin));
  return (
    <>
      <Command text={text.replace(/(?<=^cairn undo |(^|; )cairn kube undo )/g, () => `--endpoints ${endpoint} `)} />
      {(report.value?.auth_enabled || endpoint.includes("https:")) && <p class="quiet">{t.addYourOptions}</p>}
    </>
  );
}

export const NeedsPause = ({ command }: { command?: string }) =>
  command ? (
    <div>
      <p class="warning">{t.needsPause}</p>
      <UndoCommand text={command} />
    </div>
  ) : null;

/** readable indents JSON that has no white space, and hides the line ends of Windows. */
const readable = (text: string, format: Format) =>
  format === "json" && isJSON(text) && compact(text) === text ? tidy(text) : splitLines(text).text;

/** BothValues shows the present value beside the old one. It needs a step of previewOfKey. */
export function BothValues({ step }: { step: Step | undefined }) {
  if (!step) return <p class="text">{t.nothingDiffers}</p>;
  const [now, old] = [fromBase64(step.now?.bytes), fromBase64(step.old?.bytes)];
  const [left, right] = [toText(now), toText(old)];
  const format = detect(old || now, fromBase64(step.key));
  // Another form could hide the only difference, such as that of the line ends.
  const tidied = [left ?? "", right ?? ""].map((text) => readable(text, format));
  return (
    <>
      <div class="columns quiet">
        <span>{step.now ? t.present(step.now.revision) : t.keyIsDeleted}</span>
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
