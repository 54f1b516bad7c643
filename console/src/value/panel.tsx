// One key: its value, who changed it, who watches it, and who may.
import { useEffect, useRef, useState } from "preact/hooks";
import { num } from "../api.ts";
import { type Bytes, fromArray, shellQuote, show, toArray, toText } from "../bytes.ts";
import { editing, leaderless, report } from "../cluster.ts";
import { count, size } from "../format.ts";
import { type Key, deleteKey, lookAt, putKey } from "../kv.ts";
import { useLoad } from "../load.ts";
import { LeaseLink, WatcherTable } from "../pages/live.tsx";
import { MayI } from "../pages/access.tsx";
import { ask, tell, tellError } from "../parts/dialog.tsx";
import { type Action, Choice, Empty, Load, Menu, Tabs, copy } from "../parts/small.tsx";
import { address, change, route } from "../route.ts";
import { t } from "../texts/texts.ts";
import { undoAction } from "../undo/key.tsx";
import { Edit, hasDraft, tellSaved } from "./edit.tsx";
import { type Format, detect, formats } from "./formats.ts";
import { History } from "./history.tsx";
import { ValueView, download } from "./view.tsx";

const readEvery = 1000;

export function KeyPanel({ key_ }: { key_: Bytes }) {
  const { tab = "value" } = route.value.params;
  // The key is read again when something in the store has changed, at most once a second.
  const revision = num(report.value?.revision);
  const [asked, setAsked] = useState(revision);
  const found = useLoad((signal) => lookAt(key_, signal), [key_]);
  // It is also read again when the quorum goes or comes back: no revision shows that.
  const wasLeaderless = useRef(leaderless.value);
  useEffect(() => {
    if (wasLeaderless.current !== leaderless.value) found.refresh();
    wasLeaderless.current = leaderless.value;
  }, [leaderless.value]);
  useEffect(() => {
    if (revision === asked) return;
    const timer = setTimeout(() => {
      setAsked(revision);
      found.refresh();
    }, readEvery);
    return () => clearTimeout(timer);
  }, [revision === asked]);
  const to = (tab?: string) => address("keys", { ...route.value.params, tab });
  const tabs = [
    { id: "value", name: t.value, to: to() },
    { id: "history", name: t.history, to: to("history") },
    { id: "watchers", name: t.watchers, to: to("watchers") },
    ...(report.value?.auth_enabled ? [{ id: "access", name: t.pages.access, to: to("access") }] : []),
  ];
  const close = () => change({ k: undefined, tab: undefined });
  return (
    <section class="panel" aria-label={show(key_)} onKeyDown={(e) => e.key === "Escape" && close()}>
      <header>
        <h2 class="key">{show(key_)}</h2>
        <button type="button" class="plain" data-key="y" title={t.copyLink} onClick={() => copy(location.href)}>
          {t.link}
        </button>
        <button type="button" class="plain" aria-label={t.close} onClick={close}>
          ✕
        </button>
      </header>
      <Tabs tabs={tabs} now={tab} label={show(key_)} />
      {tab === "history" ? (
        <History key={key_} key_={key_} changed={found.refresh} />
      ) : tab === "watchers" ? (
        <WatcherTable of={{ key: key_ }} />
      ) : tab === "access" ? (
        <MayI key_={key_} />
      ) : (
        <Load from={found}>
          {(k) => (
            <>
              {k.unconfirmed && (
                <p class="warning" role="status">
                  {t.mayBeOld}
                </p>
              )}
              <Value k={k} changed={found.refresh} close={close} />
            </>
          )}
        </Load>
      )}
    </section>
  );
}

function Value({ k, changed, close }: { k: Key; changed: () => void; close: () => void }) {
  const [choice, setChoice] = useState<Format | "">("");
  const [open, setOpen] = useState(false);
  const own = detect(k.value, k.key);
  const format = choice || own;
  const text = toText(k.value) !== undefined;
  const maySee = editing.value;
  useEffect(() => setChoice(""), [k.key]);
  if (k.modified === 0) return <Empty>{t.noSuchKey}</Empty>;

  const remove = async () => {
    if (!(await ask(t.deleteQ(show(k.key)), t.deleteText, t.deleteKey, true))) return;
    try {
      const outcome = await deleteKey(k);
      if (outcome.now) {
        tell(t.changedMeanwhile, undefined, true);
        return changed();
      }
      tell(t.deleted, undoAction(k.key, outcome.revision, changed));
      close();
    } catch (e) {
      tellError(e);
    }
  };
  const actions: Action[] = [
    { name: t.copyKey, run: () => copy(show(k.key)) },
    ...(text ? [{ name: t.copyValue, run: () => copy(toText(k.value)!) }] : []),
    { name: t.copyCommand, run: () => copy(`cairn ctl get -- ${shellQuote(k.key)}`) },
    { name: t.download, run: () => download([toArray(k.value)], "value.bin") },
    ...(maySee
      ? [
          { name: t.upload, run: () => upload(k, changed) },
          { name: t.deleteKey, run: remove, bad: true },
        ]
      : []),
  ];
  return (
    <>
      <div class="facts">
        <span>{t.keySize(size(k.key.length + k.value.length), size(k.key.length), size(k.value.length))}</span>
        <span title={t.createdAt(count(k.created))}>{t.versions(k.version)}</span>
        <span>
          {t.revision} {count(k.modified)}
        </span>
        {k.lease !== "0" && <LeaseLink id={k.lease} />}
        <span class="grow" />
        <Choice
          label={t.format}
          value={format}
          onChange={(f) => setChoice(f as Format)}
          options={[...(own === "kubernetes" ? ["kubernetes" as const] : []), ...formats].map((f) => [f, t.formats[f]])}
        />
        {maySee && text && own !== "kubernetes" && (
          <button type="button" data-key="e" onClick={() => setOpen(true)}>
            {hasDraft(k.key) ? t.editDraft : t.edit}
          </button>
        )}
        <button type="button" hidden data-key="c" onClick={() => copy(show(k.key))} />
        <button type="button" hidden data-key="C" onClick={() => copy(`cairn ctl get -- ${shellQuote(k.key)}`)} />
        <Menu label={t.more} actions={actions} />
      </div>
      {own === "kubernetes" && format === "kubernetes" && <p class="quiet">{t.decoded}</p>}
      <ValueView key={`${k.key} ${format}`} value={k.value} format={format} />
      {open && (
        <Edit
          of={k}
          format={format === "hex" || format === "kubernetes" ? "text" : format}
          onClose={() => setOpen(false)}
          onSaved={changed}
        />
      )}
    </>
  );
}

/** upload replaces the value by a file: the way to change values that are no text. */
function upload(k: Key, changed: () => void): void {
  const input = document.createElement("input");
  input.type = "file";
  input.onchange = async () => {
    const file = input.files?.[0];
    if (!file) return;
    try {
      const value = fromArray(new Uint8Array(await file.arrayBuffer()));
      if (!(await ask(t.uploadQ, t.bytesOf(count(k.value.length), count(value.length)), t.replaceValue))) return;
      const outcome = await putKey(k, value);
      if (outcome.now) tell(t.changedMeanwhile, undefined, true);
      else tellSaved(k, outcome.revision, changed);
    } catch (e) {
      tellError(e);
    }
  };
  input.click();
}
