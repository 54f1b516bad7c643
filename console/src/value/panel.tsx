// One key: its value, who changed it, who watches it, and who may.
import { useEffect, useMemo, useRef, useState } from "preact/hooks";
import { num } from "../api.ts";
import { type Bytes, fromArray, shellQuote, show, toArray, toText } from "../bytes.ts";
import { editing, leaderless, mayWrite, report } from "../cluster.ts";
import { count, size } from "../format.ts";
import { type Key, deleteKey, lookAt, putKey } from "../kv.ts";
import { useLoad } from "../load.ts";
import { LeaseLink, WatcherTable } from "../pages/live.tsx";
import { MayI } from "../pages/access.tsx";
import { ask, tell } from "../parts/dialog.tsx";
import { tellNotChanged } from "../parts/form.tsx";
import { type Action, Choice, Empty, Load, Menu, Tabs, copy } from "../parts/small.tsx";
import { address, change, route } from "../route.ts";
import { t } from "../texts/texts.ts";
import { undoAction } from "../undo/key.tsx";
import { Edit, hasDraft, tellSaved } from "./edit.tsx";
import { type Format, detect, formatOfChange, formats } from "./formats.ts";
import { History } from "./history.tsx";
import { maySave } from "./verdict.tsx";
import { ValueView, download } from "./view.tsx";

const readEvery = 1000;
const largestFile = 64 << 20; // a member takes far less, unless its operator has raised the limit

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
  }, [revision === asked, asked]);
  const to = (tab?: string) => address("keys", { ...route.value.params, tab });
  const tabs = [
    { id: "value", name: t.value, to: to() },
    { id: "history", name: t.history, to: to("history") },
    { id: "watchers", name: t.watchers, to: to("watchers") },
    ...(report.value?.auth_enabled ? [{ id: "access", name: t.pages.access, to: to("access") }] : []),
  ];
  const close = () => change({ k: undefined, tab: undefined });
  // The editor stays open whatever becomes of the key.
  const [edited, setEdited] = useState<Edited | undefined>();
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
              <Value k={k} changed={found.refresh} close={close} edit={setEdited} />
            </>
          )}
        </Load>
      )}
      {edited && <Edit {...edited} onClose={() => setEdited(undefined)} onSaved={found.refresh} />}
    </section>
  );
}

interface Edited {
  of: Key;
  chosen?: Format;
}

interface ValueProps {
  k: Key;
  changed: () => void;
  close: () => void;
  edit: (what: Edited) => void;
}

function Value({ k, changed, close, edit }: ValueProps) {
  const [chosen, setChosen] = useState<Format | undefined>();
  const [own, text] = useMemo(() => [detect(k.value, k.key), toText(k.value) !== undefined] as const, [k.value]);
  const format = chosen ?? own;
  const maySee = editing.value && mayWrite(k.key);
  const isEditable = hasDraft(k.key) || (k.modified > 0 && text && own !== "kubernetes");
  const editButton = maySee && isEditable && (
    <button type="button" data-key="e" onClick={() => edit({ of: k, chosen })}>
      {hasDraft(k.key) ? t.editDraft : t.edit}
    </button>
  );
  if (k.modified === 0) {
    return (
      <Empty>
        {t.noSuchKey} {editButton}
      </Empty>
    );
  }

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
      tellNotChanged(e);
    }
  };
  const actions: Action[] = [
    { name: t.copyKey, run: () => copy(show(k.key)) },
    ...(text ? [{ name: t.copyValue, run: () => copy(toText(k.value)!) }] : []),
    { name: t.copyCommand, run: () => copy(`cairn ctl get -- ${shellQuote(k.key)}`) },
    { name: t.download, run: () => download([toArray(k.value)], "value.bin") },
    ...(maySee
      ? [
          { name: t.upload, run: () => upload(k, chosen, changed) },
          { name: t.deleteKey, run: remove, bad: true },
        ]
      : []),
  ];
  return (
    <>
      <div class="facts">
        <span>{t.keySize(size(k.key.length + k.value.length), size(k.key.length), size(k.value.length))}</span>
        <span title={t.createdAt(k.created)}>{t.versions(k.version)}</span>
        <span>
          {t.revision} {k.modified}
        </span>
        {k.lease !== "0" && <LeaseLink id={k.lease} />}
        <span class="grow" />
        <Choice
          label={t.format}
          value={format}
          onChange={(f) => setChosen(f as Format)}
          options={[...(own === "kubernetes" ? ["kubernetes" as const] : []), ...formats].map((f) => [f, t.formats[f]])}
        />
        {editButton}
        <button type="button" hidden data-key="c" onClick={() => copy(show(k.key))} />
        <button type="button" hidden data-key="C" onClick={() => copy(`cairn ctl get -- ${shellQuote(k.key)}`)} />
        <Menu label={t.more} actions={actions} />
      </div>
      {own === "kubernetes" && format === "kubernetes" && <p class="quiet">{t.decoded}</p>}
      <ValueView key={`${k.key} ${format}`} value={k.value} format={format} />
    </>
  );
}

/** upload replaces the value by a file: the way to change values that are no text. */
function upload(k: Key, chosen: Format | undefined, changed: () => void): void {
  const input = document.createElement("input");
  input.type = "file";
  input.onchange = async () => {
    const file = input.files?.[0];
    if (!file) return;
    if (file.size > largestFile) return tell(t.fileTooLarge(size(file.size)), undefined, true);
    try {
      const value = fromArray(new Uint8Array(await file.arrayBuffer()));
      if (!(await ask(t.uploadQ, t.bytesOf(count(k.value.length), count(value.length)), t.replaceValue))) return;
      const text = toText(value);
      if (!(await maySave(text, formatOfChange(k.key, k.value, chosen)(text ?? "")))) return;
      const outcome = await putKey(k, value);
      if (outcome.now) tell(t.changedMeanwhile, undefined, true);
      else tellSaved(k, outcome.revision, changed);
    } catch (e) {
      tellNotChanged(e);
    }
  };
  input.click();
}
