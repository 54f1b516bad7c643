// Changes a value: the difference first, then a save that happens only if nobody was faster.
import { signal } from "@preact/signals";
import { useLayoutEffect, useMemo, useState } from "preact/hooks";
import type { CallError } from "../api.ts";
import { type Bytes, fromText, show, toText } from "../bytes.ts";
import { type Key, putKey } from "../kv.ts";
import { Dialog, tell } from "../parts/dialog.tsx";
import { Form, Submit, scrollTo, useForm } from "../parts/form.tsx";
import { t } from "../texts/texts.ts";
import { undoAction } from "../undo/key.tsx";
import { useTypedText } from "../unsaved.ts";
import { ValueField } from "./field.tsx";
import { type Format, formatOfChange } from "./formats.ts";
import { joinLines, type Lines, splitLines } from "./lineends.ts";
import { maySave } from "./verdict.tsx";

interface Draft {
  seen: Key;
  lines: Lines;
  /** The values of saves that got no answer. The user may close the editor to look, and try again later. */
  own: Bytes[];
}

/** Drafts stay in this tab until they are saved or dropped. */
const drafts = signal(new Map<Bytes, Draft>());
export const hasDraft = (key: Bytes) => drafts.value.has(key);

function keepDraft(key: Bytes, draft: Draft | undefined): void {
  const next = new Map(drafts.peek());
  if (draft) next.set(key, draft);
  else next.delete(key);
  drafts.value = next;
}

/** DraftGuard lets the browser ask before a reload drops a draft, on whichever page. */
export function DraftGuard() {
  useTypedText(drafts.value.size > 0);
  return null;
}

/** tellSaved offers to put the old value back, if the key has not changed since. */
export function tellSaved(old: Key, revision: number, changed: () => void): void {
  tell(t.saved(revision), old.modified > 0 ? undoAction(old.key, revision, changed) : undefined);
  changed();
}

interface EditProps {
  of: Key;
  /** The format that the user has chosen. */
  chosen?: Format;
  onClose: () => void;
  onSaved: () => void;
}

export function Edit({ of, chosen, onClose, onSaved }: EditProps) {
  const [first] = useState<Draft>(
    () => drafts.peek().get(of.key) ?? { seen: of, lines: splitLines(toText(of.value)!), own: [] },
  );
  const { own } = first;
  const [seen, setSeen] = useState(first.seen);
  const [faster, setFaster] = useState<Key | undefined>();
  const before = useMemo(() => splitLines(toText(seen.value) ?? ""), [seen]);
  const formatOf = useMemo(() => formatOfChange(of.key, first.seen.value, chosen), []);
  const colours = useMemo(() => formatOf(first.lines.text), []);

  const form = useForm("edit", first.lines, async (lines) => {
    const text = joinLines(lines);
    const value = fromText(text);
    if (faster) return;
    if (seen.modified > 0 && value === seen.value && own.length === 0) return tell(t.nothingChanged);
    if (!(await maySave(text, formatOf(text)))) return;
    const outcome = await putKey(seen, value, own).catch((e: CallError) => {
      if (e.unanswered) own.push(value);
      throw e;
    });
    if (outcome.now) return setFaster(outcome.now);
    keepDraft(of.key, undefined);
    tellSaved(seen, outcome.revision, onSaved);
    onClose();
  });
  useLayoutEffect(() => {
    const { text, ends } = form.values;
    const isAsSeen = seen.modified > 0 && text === before.text && ends === before.ends;
    keepDraft(of.key, isAsSeen ? undefined : { seen, lines: form.values, own });
  }, [form.values, seen]);

  const drop = () => {
    keepDraft(of.key, undefined);
    onSaved();
    onClose();
  };
  // The late answer of a save would close the next editor, and drop its draft.
  const leave = () => form.busy || onClose();
  const goOnFrom = (theirs: Key) => {
    setSeen(theirs);
    setFaster(undefined);
  };
  const footer = (
    <footer>
      {hasDraft(of.key) && (
        <button type="button" disabled={form.busy} onClick={drop}>
          {t.dropDraft}
        </button>
      )}
      <button type="button" disabled={form.busy} onClick={leave}>
        {t.close}
      </button>
      <Submit of={form} disabled={!!faster}>
        {t.save} <kbd>Ctrl S</kbd>
      </Submit>
    </footer>
  );
  return (
    <Dialog title={t.editKey(show(of.key))} wide changes onClose={leave}>
      <div class="columns quiet">
        <span>{seen.modified > 0 ? t.oldValue(seen.modified) : t.noOldValue}</span>
        <span>{t.yours}</span>
      </div>
      <Form of={form} footer={footer}>
        <ValueField of={form} before={before.text} formatOf={formatOf} colours={colours} autofocus />
        {faster && (
          <div class="warning bar" role="alert" ref={scrollTo}>
            {faster.modified > 0 ? t.somebodyChanged(faster.modified) : t.keyIsGone}{" "}
            {faster.modified === 0 && seen.lease !== "0" && t.againWithoutLease}
            {toText(faster.value) !== undefined && (
              <button type="button" onClick={() => goOnFrom(faster)}>
                {faster.modified > 0 ? t.compareWithTheirs : t.goOnAsNewKey}
              </button>
            )}
            <button type="button" onClick={drop}>
              {t.dropMine}
            </button>
          </div>
        )}
      </Form>
    </Dialog>
  );
}
