// Changes a value: the difference first, then a save that happens only if nobody was faster.
import { useEffect, useMemo, useRef, useState } from "preact/hooks";
import { type Bytes, fromText, show, toText } from "../bytes.ts";
import { count } from "../format.ts";
import { type Key, putKey } from "../kv.ts";
import { Dialog, tell, tellError } from "../parts/dialog.tsx";
import { t } from "../texts/texts.ts";
import { undoAction } from "../undo/key.tsx";
import { Compare } from "./compare.tsx";
import { formOf } from "./editable.ts";
import type { Format } from "./formats.ts";
import { maySave, Verdict } from "./verdict.tsx";

/** Drafts stay in this tab until they are saved or dropped. */
const drafts = new Map<Bytes, { seen: Key; text: string }>();
export const hasDraft = (key: Bytes) => drafts.has(key);

/** undo offers to put the old value back, if the key has not changed since. */
export function tellSaved(old: Key, revision: number, changed: () => void): void {
  tell(t.saved(count(revision)), old.modified > 0 ? undoAction(old.key, revision, changed) : undefined);
  changed();
}

export function Edit({
  of,
  format,
  onClose,
  onSaved,
}: {
  of: Key;
  format: Format;
  onClose: () => void;
  onSaved: () => void;
}) {
  const draft = drafts.get(of.key);
  const [seen, setSeen] = useState(draft?.seen ?? of);
  const text = useRef(draft?.text ?? toText(of.value)!);
  const [faster, setFaster] = useState<Key | undefined>();
  const [busy, setBusy] = useState(false);
  const before = toText(seen.value) ?? "";
  const form = useMemo(() => formOf(text.current, format), [seen, format]);
  const shown = useMemo(() => ({ before: form.shown(before), after: form.shown(text.current) }), [form, before]);
  const [typed, setTyped] = useState(shown.after);

  const save = async () => {
    if (busy) return;
    if (text.current === before) return tell(t.nothingChanged);
    const checked = text.current; // the user can type on while a parser loads
    setBusy(true);
    if (!(await maySave(checked, format))) return setBusy(false);
    try {
      const outcome = await putKey(seen, fromText(checked));
      if (outcome.now) {
        setFaster(outcome.now);
      } else {
        drafts.delete(of.key);
        tellSaved(seen, outcome.revision, onSaved);
        onClose();
      }
    } catch (e) {
      tellError(e);
    }
    setBusy(false);
  };
  const latest = useRef(save);
  latest.current = save;
  useEffect(() => {
    const key = (e: KeyboardEvent) => {
      if (!(e.ctrlKey || e.metaKey) || e.key.toLowerCase() !== "s") return;
      e.preventDefault();
      latest.current();
    };
    addEventListener("keydown", key);
    return () => removeEventListener("keydown", key);
  }, []);

  const drop = async () => {
    drafts.delete(of.key);
    onSaved();
    onClose();
  };
  const compareWithTheirs = async () => {
    drafts.set(of.key, { seen: faster!, text: text.current });
    setSeen(faster!);
    setFaster(undefined);
  };
  return (
    <Dialog title={t.editKey(show(of.key))} wide changes onClose={onClose}>
      <div class="columns quiet">
        <span>{seen.modified > 0 ? t.oldValue(count(seen.modified)) : t.noOldValue}</span>
        <span>{t.yours}</span>
      </div>
      <Compare
        key={seen.modified}
        before={shown.before}
        after={shown.after}
        format={format}
        label={t.value}
        onChange={(value) => {
          text.current = form.stored(value);
          drafts.set(of.key, { seen, text: text.current });
          setTyped(value);
        }}
      />
      {faster && (
        <div class="warning" role="alert">
          {faster.modified > 0 ? t.somebodyChanged(count(faster.modified)) : t.somebodyDeleted}{" "}
          {toText(faster.value) !== undefined && (
            <button type="button" onClick={compareWithTheirs}>
              {t.compareWithTheirs}
            </button>
          )}{" "}
          <button type="button" onClick={drop}>
            {t.dropMine}
          </button>
        </div>
      )}
      <footer>
        <Verdict text={typed} format={format} />
        {hasDraft(of.key) && (
          <button type="button" onClick={drop}>
            {t.dropDraft}
          </button>
        )}
        <button type="button" onClick={onClose}>
          {t.close}
        </button>
        <button type="button" class="main" disabled={busy || !!faster} onClick={save}>
          {t.save} <kbd>Ctrl S</kbd>
        </button>
      </footer>
    </Dialog>
  );
}
