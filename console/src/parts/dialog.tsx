// A dialog over the page. The browser keeps the focus inside, and gives it back afterwards.
import { signal } from "@preact/signals";
import type { ComponentChildren } from "preact";
import { useEffect, useLayoutEffect, useRef } from "preact/hooks";
import { clusterColor, clusterName } from "../cluster.ts";
import { t } from "../texts/texts.ts";

interface DialogProps {
  title: string;
  wide?: boolean;
  changes?: boolean; // it changes the cluster: its name stands in the head
  onClose: () => void;
  children: ComponentChildren;
}

/** useModal returns the attributes of a dialog element that stays open for as long as it is drawn. */
export function useModal(onEscape: () => void) {
  const ref = useRef<HTMLDialogElement>(null);
  // Before the next key arrives: it is meant for the dialog.
  useLayoutEffect(() => {
    const d = ref.current!;
    // A browser closes a dialog at the second request, whatever the page says.
    const reopen = () => d.isConnected && !d.open && d.showModal();
    d.showModal();
    d.addEventListener("close", reopen);
    return () => {
      d.removeEventListener("close", reopen);
      d.close();
    };
  }, []);
  const onCancel = (e: Event) => {
    if (e.target !== ref.current) return; // a chooser of files sends this event, too
    e.preventDefault();
    onEscape();
  };
  const onKeyDown = (e: KeyboardEvent) => {
    if (e.key === "Escape") e.stopPropagation(); // what lies below the dialog stays open
  };
  return { ref, onCancel, onKeyDown };
}

export function Dialog({ title, wide, changes, onClose, children }: DialogProps) {
  return (
    <dialog {...useModal(onClose)} class={wide ? "wide" : ""} aria-label={title}>
      <header>
        <h2>{title}</h2>
        {changes && <span class={`cluster ${clusterColor.value}`}>{clusterName.value}</span>}
        <button type="button" class="plain" aria-label={t.close} onClick={onClose}>
          ✕
        </button>
      </header>
      {children}
    </dialog>
  );
}

interface Question {
  title: string;
  text: ComponentChildren;
  verb: string;
  bad?: boolean;
  answer: (yes: boolean) => void;
}

const question = signal<Question | undefined>(undefined);

/** ask shows a question and returns whether the user agrees. The button names the action. */
export function ask(title: string, text: ComponentChildren, verb: string, bad = false): Promise<boolean> {
  question.value?.answer(false);
  return new Promise((answer) => {
    question.value = { title, text, verb, bad, answer };
  });
}

/**
 * The first click of a double click may open or close a dialog. The second one must not press the button that has
 * come under the pointer, or the same one again.
 */
function dropSecondClicks(): () => void {
  let beganInDialog = false;
  const listen = (e: MouseEvent) => {
    const inDialog = (e.target as Element).closest("dialog button, form button") !== null;
    if (e.detail <= 1) beganInDialog = inDialog;
    else if (beganInDialog || inDialog) {
      e.preventDefault();
      e.stopPropagation();
    }
  };
  addEventListener("click", listen, true);
  return () => removeEventListener("click", listen, true);
}

export function Questions() {
  useLayoutEffect(dropSecondClicks, []);
  const q = question.value;
  if (!q) return null;
  const end = (yes: boolean) => {
    question.value = undefined;
    q.answer(yes);
  };
  return (
    <Dialog key={q.title} title={q.title} changes onClose={() => end(false)}>
      <div class="text">{q.text}</div>
      <footer>
        <button type="button" onClick={() => end(false)}>
          {t.cancel}
        </button>
        <button type="button" class={q.bad ? "main bad" : "main"} onClick={() => end(true)}>
          {q.verb}
        </button>
      </footer>
    </Dialog>
  );
}

interface Note {
  text: string;
  bad?: boolean;
  action?: { name: string; run: () => void };
}

const note = signal<Note | undefined>(undefined);
let timer = 0;

/** tell shows one sentence for some seconds, with at most one action such as "Undo". */
export function tell(text: string, action?: Note["action"], bad = false): void {
  clearTimeout(timer);
  note.value = { text, action, bad };
  timer = window.setTimeout(() => (note.value = undefined), action || bad ? 12_000 : 4000);
}

export const dropNote = () => (note.value = undefined);

export const tellError = (e: unknown) => tell((e as Error).message, undefined, true);

export function Notes() {
  const n = note.value;
  const box = useRef<HTMLDivElement>(null);
  useEffect(() => {
    // Shown again, it lies above a dialog that was opened in the meantime.
    box.current!.hidePopover();
    if (n) box.current!.showPopover();
  }, [n]);
  return (
    <div class="notes" role="status" popover="manual" ref={box}>
      {n && (
        <div class={n.bad ? "note bad" : "note"}>
          {n.text}
          {n.action && (
            <button
              type="button"
              class="link"
              onClick={() => {
                note.value = undefined;
                n.action!.run();
              }}
            >
              {n.action.name}
            </button>
          )}
        </div>
      )}
    </div>
  );
}
