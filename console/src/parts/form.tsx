// The one way to build a form. A form owns what was typed: a poll, a refusal or a double click loses nothing and
// sends nothing twice. Each form and each filter has a name, and a row in test/e2e/console/forms.test.mjs.
import type { ComponentChildren, InputHTMLAttributes } from "preact";
import { useEffect, useId, useLayoutEffect, useRef, useState } from "preact/hooks";
import { CallError } from "../api.ts";
import { type Bytes, show, typed } from "../bytes.ts";
import { guardLeaving } from "../route.ts";
import { inPlainWords } from "../texts/refusals.ts";
import { t } from "../texts/texts.ts";
import { useTypedText } from "../unsaved.ts";
import { Dialog, tell } from "./dialog.tsx";
import { explain } from "./small.tsx";

type Texts = Record<string, string>;

export interface FormState<V extends Texts> {
  name: string;
  values: V;
  set: (changes: Partial<V>) => void;
  /** The user has changed a field since the form was opened. */
  changed: boolean;
  busy: boolean;
  error: string;
  /** submit sends the values, or runs another action of the form by the same rules. */
  submit: (action?: Send<V>) => Promise<void>;
}

/**
 * Send throws an Error to refuse the values: the form shows its message. `unanswered` has the values of the earlier
 * attempts that got no answer. They may have had their effect.
 */
type Send<V> = (values: V, unanswered: V[]) => unknown;

/** whyNotChanged explains the error of a request that changes something. */
export function whyNotChanged(error: unknown): string {
  if (!(error instanceof CallError)) return (error as Error).message;
  if (error.ofRead) return explain(error);
  if (error.unanswered) return t.answerLost(error.fromMember ? error.message : "");
  return error.denied ? t.denied : inPlainWords(error);
}

export const tellNotChanged = (error: unknown) => tell(whyNotChanged(error), undefined, true);

/** useForm reads `first` once, so that newer data of a poll cannot replace what the user has typed. */
export function useForm<V extends Texts>(name: string, first: V, send: Send<V>): FormState<V> {
  // Two events can arrive before the page is drawn again, so the state is not that of the last drawing.
  const [now] = useState({ first, values: first, busy: false, error: "", unanswered: [] as V[], open: true });
  const [, draw] = useState({});
  const update = (changes: Partial<typeof now>) => draw({ ...Object.assign(now, changes) });
  useLayoutEffect(
    () => () => {
      now.open = false;
    },
    [],
  );

  const submit = async (action = send) => {
    if (now.busy) return;
    const { values } = now;
    update({ busy: true, error: "" });
    try {
      await action(values, now.unanswered);
    } catch (e) {
      if (e instanceof CallError && e.unanswered) now.unanswered = [...now.unanswered, values];
      now.error = whyNotChanged(e);
      if (!now.open) tellNotChanged(e);
    }
    update({ busy: false });
  };
  return {
    name,
    values: now.values,
    set: (changes) => update({ values: { ...now.values, ...changes } }),
    changed: Object.keys(now.values).some((field) => now.values[field] !== now.first[field]),
    busy: now.busy,
    error: now.error,
    submit,
  };
}

interface FormProps<V extends Texts> {
  of: FormState<V>;
  /** The buttons. They stand below the reason of a refusal. */
  footer?: ComponentChildren;
  children?: ComponentChildren;
}

// On a phone, a form is longer than the window.
export const scrollTo = (element: HTMLElement | null) => void element?.scrollIntoView({ block: "nearest" });

export function Form<V extends Texts>({ of, footer, children }: FormProps<V>) {
  const submit = (e: SubmitEvent) => {
    e.preventDefault();
    of.submit();
  };
  return (
    <form data-form={of.name} aria-busy={of.busy} onSubmit={submit}>
      {children}
      {of.error && (
        <p class="bad refusal" role="alert" ref={scrollTo}>
          {of.error}
        </p>
      )}
      {footer}
    </form>
  );
}

interface SubmitProps<V extends Texts> {
  of: FormState<V>;
  bad?: boolean; // it destroys something
  disabled?: boolean;
}

export function Submit<V extends Texts>(p: SubmitProps<V> & { children: ComponentChildren }) {
  return (
    <button type="submit" class={p.bad ? "main bad" : "main"} disabled={p.of.busy || p.disabled}>
      {p.children}
    </button>
  );
}

interface FormDialogProps<V extends Texts> extends SubmitProps<V> {
  title: string;
  verb: string;
  onClose: () => void;
  /** Its Send ends early when the form is closed. Other forms stay until they have the answer. */
  stoppable?: boolean;
  children?: ComponentChildren;
}

/** FormDialog is a form that changes the cluster. Its Send closes it. */
export function FormDialog<V extends Texts>(props: FormDialogProps<V>) {
  const { title, verb, onClose, stoppable, children, ...submit } = props;
  const { of } = submit;
  useTypedText(of.changed);
  // The question stands in the form, so that a further Esc cannot answer it. More typing takes it away.
  const [askedAbout, setAskedAbout] = useState<V>();
  const isAsking = askedAbout === of.values;
  const isHeld = of.busy && !stoppable;
  const leave = () => {
    if (isHeld) return;
    goOn.current = undefined;
    if (of.changed) setAskedAbout(of.values);
    else onClose();
  };
  // "Back" is one more way to close the form.
  const goOn = useRef<(() => void) | undefined>(undefined);
  useLayoutEffect(() =>
    guardLeaving((resume) => {
      goOn.current = resume;
      if (of.changed) setAskedAbout(of.values);
      else onClose();
      return of.changed;
    }),
  );
  const drop = () => {
    onClose();
    goOn.current?.();
  };
  const footer = (
    <>
      {isAsking && (
        <p class="warning" role="alert">
          {t.dropTypedQ}
        </p>
      )}
      <footer ref={isAsking ? scrollTo : undefined}>
        <button type="button" class={isAsking ? "bad" : ""} disabled={isHeld} onClick={isAsking ? drop : leave}>
          {isAsking ? t.dropTyped : t.cancel}
        </button>
        <Submit {...submit}>{verb}</Submit>
      </footer>
    </>
  );
  return (
    <Dialog title={title} changes onClose={leave}>
      <Form of={of} footer={footer}>
        {children}
      </Form>
    </Dialog>
  );
}

interface FieldProps<V extends Texts> {
  of: FormState<V>;
  name: keyof V & string;
  label: string;
}

interface InputProps
  extends Pick<
    InputHTMLAttributes<HTMLInputElement>,
    "class" | "required" | "autofocus" | "autocomplete" | "placeholder" | "pattern" | "inputMode"
  > {
  /** There is no "number": a browser drops the letters of 50MB from such a field. See figures.ts. */
  type?: "text" | "password" | "url" | "search";
}

export function Field<V extends Texts>(p: FieldProps<V> & InputProps & { hint?: ComponentChildren }) {
  const { of, name, label, hint, ...input } = p;
  const hintID = useId();
  return (
    <div class="field">
      <label>
        {label}
        <input
          autocomplete="off"
          autocapitalize="off"
          spellcheck={false}
          {...(input as object)}
          name={name}
          value={of.values[name]}
          readOnly={of.busy}
          aria-describedby={hint ? hintID : undefined}
          onInput={(e) => of.set({ [name]: e.currentTarget.value } as Partial<V>)}
        />
      </label>
      {hint && (
        <p id={hintID} class="quiet">
          {hint}
        </p>
      )}
    </div>
  );
}

/** Select demands a choice while its value is none of the options. */
export function Select<V extends Texts>(p: FieldProps<V> & { options: [value: string, name: string][] }) {
  const { of, name, label, options } = p;
  return (
    <label>
      {label}
      <select
        name={name}
        value={of.values[name]}
        required
        disabled={of.busy}
        onInput={(e) => of.set({ [name]: e.currentTarget.value } as Partial<V>)}
      >
        {!options.some(([value]) => value === of.values[name]) && <option value="">{t.chooseOne}</option>}
        {options.map(([value, text]) => (
          <option key={value} value={value}>
            {text}
          </option>
        ))}
      </select>
    </label>
  );
}

export const typingPause = 200; // milliseconds

interface FilterProps extends InputProps {
  name: string;
  label: string;
  value: Bytes;
  onChange: (value: Bytes) => void;
  "data-key"?: string;
}

/** Filter is a field without a button: the view follows it after a pause. It reads escapes such as \x00. */
export function Filter({ name, label, value, onChange, ...input }: FilterProps) {
  const [now] = useState({ text: show(value), value, timer: 0 });
  const [, draw] = useState({});
  const latest = useRef(onChange);
  latest.current = onChange;
  if (value !== now.value) {
    // A link or "back" has changed the view.
    clearTimeout(now.timer);
    Object.assign(now, { text: show(value), value });
  }
  useEffect(() => () => clearTimeout(now.timer), []);
  const apply = () => {
    clearTimeout(now.timer);
    if (typed(now.text) === now.value) return;
    now.value = typed(now.text);
    latest.current(now.value);
  };
  const take = (text: string) => {
    clearTimeout(now.timer);
    draw({ ...Object.assign(now, { text, timer: window.setTimeout(apply, typingPause) }) });
  };
  return (
    <input
      autocomplete="off"
      autocapitalize="off"
      spellcheck={false}
      {...(input as object)}
      data-form={name}
      aria-label={label}
      value={now.text}
      onInput={(e) => take(e.currentTarget.value)}
      onKeyDown={(e) => e.key === "Enter" && apply()}
    />
  );
}
