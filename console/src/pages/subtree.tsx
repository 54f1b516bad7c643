// Export, import, copy, rename and delete of all keys below a prefix. The user sees the list first. Each step is a
// transaction that does nothing if one of its keys has changed since then.
import { signal } from "@preact/signals";
import { useEffect, useState } from "preact/hooks";
import { inspect, num } from "../api.ts";
import { type Bytes, fromBase64, range, show, toBase64, typed } from "../bytes.ts";
import { editing } from "../cluster.ts";
import { count, size } from "../format.ts";
import { Dialog, ask, tell, tellError } from "../parts/dialog.tsx";
import type { Action } from "../parts/small.tsx";
import { change, go } from "../route.ts";
import { t } from "../texts/texts.ts";
import type { KeyValue, KeysPage, Row, WatchersPage } from "../types.ts";
import { download } from "../value/view.tsx";
import { exportLines, readExport } from "./exportfile.ts";
import { inSteps, unmade } from "./steps.ts";
import { valuesOf } from "./values.ts";

type Job = "delete" | "copy" | "rename";
const job = signal<{ kind: Job; prefix: Bytes; keys: number } | undefined>(undefined);

export function subtreeActions(prefix: Bytes, keys: number): Action[] {
  const start = (kind: Job) => () => (job.value = { kind, prefix, keys });
  if (keys === 0) return editing.value ? [{ name: t.importKeys, run: importKeys }] : [];
  return [
    { name: t.exportKeys, run: () => exportKeys(prefix).catch(tellError) },
    { name: t.undoChanges, run: () => go("undo", { p: prefix }) },
    ...(editing.value
      ? [
          { name: t.importKeys, run: importKeys },
          ...(prefix
            ? [
                { name: t.copyKeys, run: start("copy") },
                { name: t.renameKeys, run: start("rename") },
              ]
            : []),
          { name: t.deleteKeys, run: start("delete"), bad: true },
        ]
      : []),
  ];
}

async function exportKeys(prefix: Bytes): Promise<void> {
  const pages: KeyValue[][] = [];
  for await (const kvs of valuesOf(prefix)) pages.push(kvs);
  const lines = exportLines(pages.flat());
  download(lines, "keys.jsonl");
  tell(t.exported(count(lines.length)));
}

function importKeys(): void {
  const input = document.createElement("input");
  input.type = "file";
  input.onchange = async () => {
    try {
      const file = input.files?.[0];
      if (!file) return;
      const kvs = readExport(new Uint8Array(await file.arrayBuffer()));
      if (!(await ask(t.importQ(count(kvs.length)), t.importText, t.importKeys))) return;
      const left = await inSteps(
        kvs,
        (kv) => [{ request_put: { key: kv.key, value: kv.value } }],
        (kv) => [unmade(kv.key)],
      );
      tell(left.length > 0 ? t.importedBut(count(kvs.length - left.length), count(left.length)) : t.done);
    } catch (e) {
      tellError(e);
    }
  };
  input.click();
}

const still = (r: Row | KeyValue) => ({ key: r.key, target: "MOD", result: "EQUAL", mod_revision: r.mod_revision });

/** SubtreeJob shows what will happen, and then the progress. */
export function SubtreeJob() {
  const j = job.value;
  return j ? <Work key={`${j.kind} ${j.prefix}`} {...j} /> : null;
}

const shownNames = 100;

function Work({ kind, prefix, keys }: { kind: Job; prefix: Bytes; keys: number }) {
  const [first, setFirst] = useState<KeysPage | undefined>();
  const [watchers, setWatchers] = useState(0);
  const [target, setTarget] = useState(show(prefix));
  const [done, setDone] = useState(-1);
  const [stopped] = useState({ now: false });
  const close = () => {
    stopped.now = true;
    job.value = undefined;
  };
  useEffect(() => {
    inspect<KeysPage>("keys", { ...range(prefix), limit: shownNames }).then(setFirst, tellError);
    inspect<WatchersPage>("watchers", { ...range(prefix), limit: 1 }).then(
      (w) => setWatchers(num(w.count)),
      () => {},
    );
  }, []);

  const run = async () => {
    const to = typed(target);
    if (kind !== "delete" && (to === prefix || to.startsWith(prefix) || prefix.startsWith(to)))
      return tellError(new Error(t.otherPrefixNeeded));
    setDone(0);
    let left = 0;
    let before = 0;
    const moved = (n: number) => {
      setDone(before + n);
      return !stopped.now;
    };
    const name = (kv: KeyValue) => toBase64(to + fromBase64(kv.key).slice(prefix.length));
    const remove = (kv: KeyValue) => ({ request_delete_range: { key: kv.key } });
    const put = (kv: KeyValue) => ({ request_put: { key: name(kv), value: kv.value, lease: kv.lease } });
    try {
      // The keys are those of one revision: newer ones stay.
      for await (const kvs of valuesOf(prefix, num(first?.revision))) {
        const rest = await inSteps(
          kvs,
          (kv) => (kind === "delete" ? [remove(kv)] : kind === "copy" ? [put(kv)] : [put(kv), remove(kv)]),
          (kv) => (kind === "delete" ? [still(kv)] : [still(kv), unmade(name(kv))]),
          moved,
        );
        left += rest.length;
        before += kvs.length;
        if (stopped.now) break;
      }
      const undo = kind === "delete" ? { name: t.undo, run: () => go("undo", { p: prefix }) } : undefined;
      tell(left > 0 ? t.keysStayed(count(left)) : t.done, undo, left > 0);
      if (kind !== "delete") change({ p: to, k: undefined, tab: undefined });
    } catch (e) {
      tellError(e);
    }
    job.value = undefined;
  };
  const verb = { delete: t.deleteKeys, copy: t.copyKeys, rename: t.renameKeys }[kind];
  const names = first?.rows ?? [];
  const all = num(first?.count) || keys;
  return (
    <Dialog title={t.jobTitle(verb, prefix ? show(prefix) : t.everything)} changes onClose={close}>
      <p class="text">
        {t.keysAndBytes(count(all), size(num(first?.bytes)))}
        {watchers > 0 && ` · ${t.watchersFound(watchers)}`}
      </p>
      <ul class="plain mono names">
        {names.map((r) => (
          <li key={r.key}>{show(fromBase64(r.key))}</li>
        ))}
        {all > names.length && names.length > 0 && <li class="quiet">{t.others(all - names.length)}</li>}
      </ul>
      {kind !== "delete" && (
        <label>
          {t.newPrefix}
          <input class="mono" value={target} spellcheck={false} onInput={(e) => setTarget(e.currentTarget.value)} />
        </label>
      )}
      {kind === "delete" && <p class="text quiet">{t.deleteKeysText}</p>}
      {done >= 0 && <progress max={all} value={done} aria-label={verb} />}
      <footer>
        <button type="button" onClick={close}>
          {done >= 0 ? t.stop : t.cancel}
        </button>
        <button
          type="button"
          class={kind === "delete" ? "main bad" : "main"}
          disabled={done >= 0 || !first}
          onClick={run}
        >
          {verb}
        </button>
      </footer>
    </Dialog>
  );
}
