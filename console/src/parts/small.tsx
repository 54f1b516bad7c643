// The small parts that all pages share.
import type { ComponentChildren } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { CallError } from "../api.ts";
import { type Bytes, show } from "../bytes.ts";
import { leaderless, trouble } from "../cluster.ts";
import { clock, percentOf, utc } from "../format.ts";
import type { Loaded } from "../load.ts";
import { address } from "../route.ts";
import { inPlainWords } from "../texts/refusals.ts";
import { t } from "../texts/texts.ts";
import { tell, tellError } from "./dialog.tsx";
import { doubtOf } from "./none.tsx";

export async function copy(text: string): Promise<void> {
  try {
    await navigator.clipboard.writeText(text);
  } catch {
    // Browsers have no clipboard object on pages without TLS. This old way works there.
    const area = document.createElement("textarea");
    area.value = text;
    (document.querySelector("dialog[open]") ?? document.body).append(area);
    area.select();
    const copied = document.execCommand("copy");
    area.remove();
    if (!copied) return tellError(new Error(t.notCopied));
  }
  tell(t.copied);
}

export const Copy = ({ text, name }: { text: string; name?: string }) => (
  <button type="button" class="link" onClick={() => copy(text)}>
    {name ?? t.copy}
  </button>
);

export const Command = ({ text }: { text: string }) => (
  <div class="command">
    <code>{text}</code>
    <Copy text={text} />
  </div>
);

/** KeyName shows a key and leads to it. Long names lose their middle. */
export function KeyName({ name, plain }: { name: Bytes; plain?: boolean }) {
  const text = show(name);
  const cut = text.length > 90 ? `${text.slice(0, 50)}…${text.slice(-36)}` : text;
  if (plain)
    return (
      <span class="key" title={text}>
        {cut}
      </span>
    );
  return (
    <a class="key" title={text} href={address("keys", { p: folder(name), k: name })}>
      {cut}
    </a>
  );
}

export const folder = (name: Bytes): Bytes => name.slice(0, name.lastIndexOf("/", name.length - 2) + 1);

export const Time = ({ ms }: { ms: number }) =>
  ms > 0 ? <time title={utc(ms)}>{clock(ms)}</time> : <span class="quiet">{t.notKnown}</span>;

/** explain returns the message of an error, with the next step where the member's words lack it. */
export function explain(e: unknown): string {
  const summary = e instanceof CallError ? summaryOf(e) : t.failed;
  return summary === t.failed ? inPlainWords(e as Error) : summary;
}

/** The member itself answers the polls, so it is the quorum that the call has waited for. */
const lacksQuorum = (error: CallError) => (error.unreachable || error.timedOut) && leaderless.value && !trouble.value;

function summaryOf(error: CallError): string {
  if (error.denied) return t.denied;
  if (error.unknown) return t.unknownCall;
  if (lacksQuorum(error)) return t.needsQuorum;
  return error.unreachable && !error.fromMember ? t.unreachable : t.failed;
}

/** Failure says what did not work and what to do. The server's own words stand below. */
export function Failure({ error, again }: { error: CallError; again?: () => void }) {
  const summary = summaryOf(error);
  return (
    <div class="failure" role="alert">
      <p>{summary}</p>
      {summary !== t.needsQuorum && summary !== t.unreachable && <p class="quiet mono">{inPlainWords(error)}</p>}
      {again && !error.denied && (
        <button type="button" onClick={again}>
          {t.tryAgain}
        </button>
      )}
    </div>
  );
}

export const Empty = ({ children }: { children: ComponentChildren }) => <div class="empty">{children}</div>;

export const NoKeys = ({ prefix }: { prefix: Bytes }) =>
  doubtOf({ below: [prefix] }) ||
  (prefix ? (
    t.noKeyBegins(show(prefix))
  ) : (
    <>
      {t.noKeys} <code>cairn ctl put greeting hello</code>
    </>
  ));

interface LoadProps<T> {
  from: Omit<Loaded<T>, "refresh" | "follow"> & { refresh: () => void };
  children: (data: T) => ComponentChildren;
}

/** Load shows the data of a call, or why there is none. Old data stays while newer data does not come. */
export function Load<T>({ from, children }: LoadProps<T>) {
  if (from.data === undefined) {
    if (from.error) return <Failure error={from.error} again={from.refresh} />;
    return (
      <div class="loading" role="status" aria-label={t.loading}>
        <i /> <i /> <i />
      </div>
    );
  }
  return (
    <>
      {from.error && <Failure error={from.error} again={from.refresh} />}
      {children(from.data)}
    </>
  );
}

/** Share is a bar for a part of a whole. It stands beside the number. */
export const Share = ({ part, whole }: { part: number; whole: number }) => (
  <span class="share" title={`${Math.round(percentOf(part, whole))} %`}>
    <i style={{ width: `${percentOf(part, whole)}%` }} />
  </span>
);

/** Tabs switch the parts of a page or a panel. */
export function Tabs({
  tabs,
  now,
  label,
}: {
  tabs: { id: string; name: string; to: string }[];
  now: string;
  label: string;
}) {
  return (
    <nav class="tabs" aria-label={label}>
      {tabs.map((tab) => (
        <a key={tab.id} href={tab.to} aria-current={tab.id === now ? "page" : undefined}>
          {tab.name}
        </a>
      ))}
    </nav>
  );
}

export interface Action {
  name: string;
  run: () => void;
  bad?: boolean;
}

/** Menu is a button with further actions. */
export function Menu({ label, text = "···", actions }: { label: string; text?: string; actions: Action[] }) {
  const [open, setOpen] = useState(false);
  const items = useRef<HTMLSpanElement>(null);
  // The list is fixed to the window, because the box of a table would cut it off.
  useLayoutEffect(() => {
    const list = items.current;
    if (!list) return;
    const place = () => {
      const button = list.previousElementSibling!.getBoundingClientRect();
      const fits = button.bottom + list.offsetHeight <= innerHeight;
      list.style.top = `${fits ? button.bottom : Math.max(0, Math.min(button.top, innerHeight) - list.offsetHeight)}px`;
      list.style.left = `${Math.max(0, Math.min(button.right, innerWidth) - list.offsetWidth)}px`;
    };
    place();
    addEventListener("scroll", place, true);
    return () => removeEventListener("scroll", place, true);
  });
  if (actions.length === 0) return null;
  const leave = (e: FocusEvent) => {
    if (!(e.currentTarget as HTMLElement).contains(e.relatedTarget as Node)) setOpen(false);
  };
  const key = (e: KeyboardEvent) => {
    if (e.key !== "Escape" || !open) return;
    e.stopPropagation();
    setOpen(false);
  };
  return (
    <span class="menu" onFocusOut={leave} onKeyDown={key}>
      <button type="button" class="plain" aria-label={label} aria-expanded={open} onClick={() => setOpen(!open)}>
        {text}
      </button>
      {open && (
        <span class="items" ref={items}>
          {actions.map((a) => (
            <button
              key={a.name}
              type="button"
              class={a.bad ? "plain bad" : "plain"}
              onClick={() => {
                setOpen(false);
                a.run();
              }}
            >
              {a.name}
            </button>
          ))}
        </span>
      )}
    </span>
  );
}

/** Choice is a select with a label that only screen readers need. */
export function Choice({
  label,
  value,
  options,
  onChange,
}: {
  label: string;
  value: string;
  options: [value: string, name: string][];
  onChange: (value: string) => void;
}) {
  return (
    <select aria-label={label} title={label} value={value} onChange={(e) => onChange(e.currentTarget.value)}>
      {options.map(([v, name]) => (
        <option key={v} value={v}>
          {name}
        </option>
      ))}
    </select>
  );
}
