// Export, import, copy, move and delete of all keys below a prefix. The user sees the list first.
import { signal } from "@preact/signals";
import { useLayoutEffect } from "preact/hooks";
import { inspect, num } from "../api.ts";
import { type Bytes, fromBase64, range, show, typed } from "../bytes.ts";
import { editing, mayReadAll, mayWriteBelow } from "../cluster.ts";
import { count, size } from "../format.ts";
import { runJob, showCounts } from "../jobs/job.tsx";
import { type Change, changeAll, importAll } from "../jobs/subtree.ts";
import type { Tally } from "../jobs/tally.ts";
import { useLoad } from "../load.ts";
import { tell, tellError } from "../parts/dialog.tsx";
import { Field, FormDialog, useForm } from "../parts/form.tsx";
import { MayLack } from "../parts/none.tsx";
import { type Action, Load } from "../parts/small.tsx";
import { change, go, route } from "../route.ts";
import { t } from "../texts/texts.ts";
import type { KeyValue, KeysPage, WatchersPage } from "../types.ts";
import { union } from "../undo/revisions.ts";
import { download } from "../value/view.tsx";
import { exportLines, readExport } from "./exportfile.ts";
import { mayImport } from "./importquestion.tsx";
import { valuesOf } from "./values.ts";

type Kind = Change["kind"];
const asked = signal<{ kind: Kind; prefix: Bytes } | undefined>(undefined);

const titleOf = (verb: string, prefix: Bytes) => t.jobTitle(verb, prefix ? show(prefix) : t.everything);

export function subtreeActions(prefix: Bytes, keys: number): Action[] {
  const start = (kind: Kind) => () => (asked.value = { kind, prefix });
  const some = keys > 0;
  const writes = editing.value && mayWriteBelow("");
  const writesHere = editing.value && mayWriteBelow(prefix);
  return [
    some && { name: t.exportKeys, run: () => exportKeys(prefix, keys) },
    some && { name: t.undoChanges, run: () => go("undo", { p: prefix }) },
    writes && { name: t.importKeys, run: importKeys },
    some && writes && prefix !== "" && { name: t.copyKeys, run: start("copy") },
    some && writesHere && prefix !== "" && { name: t.renameKeys, run: start("move") },
    some && writesHere && { name: t.deleteKeys, run: start("delete"), bad: true },
  ].filter((action) => action !== false);
}

/** A part of the keys would pass for all of them, so a stopped export gives no file. */
async function exportKeys(prefix: Bytes, keys: number): Promise<void> {
  const pages: KeyValue[][] = [];
  const { stopped, error } = await runJob(titleOf(t.exportKeys, prefix), "export", keys, async (tally) => {
    for await (const kvs of valuesOf(prefix)) {
      pages.push(kvs);
      tally.done = Math.min(keys, tally.done + kvs.length);
      if (tally.stopped) return;
    }
  });
  if (stopped || error) return tell(`${t.notExported} ${error}`, undefined, true);
  const kvs = pages.flat();
  download(exportLines(kvs), "keys.jsonl");
  const leased = kvs.filter((kv) => kv.lease).length;
  const exported = t.exported(count(kvs.length));
  if (leased > 0) tell(`${exported} ${t.leasedLeftOut(count(leased))}`, undefined, true);
  else tell(exported);
}

function importKeys(): void {
  const input = document.createElement("input");
  input.type = "file";
  input.onchange = () => input.files?.[0] && importFile(input.files[0]).catch(tellError);
  input.click();
}

async function importFile(file: File): Promise<void> {
  const found = await readExport(file);
  if (!(await mayImport(found))) return;
  const { pairs, leased } = found;
  const title = t.jobTitle(t.importKeys, file.name);
  const tally = await runJob(title, "import", pairs.length + leased, (tally) => {
    tally.leave("had-lease", leased);
    return importAll(pairs, tally);
  });
  showCounts(title, "import", tally, undoOf(tally, commonPrefix(pairs.map((kv) => fromBase64(kv.key)))));
}

function commonPrefix(keys: Bytes[]): Bytes {
  return keys.reduce((shared, key) => {
    let length = shared.length;
    while (!key.startsWith(shared.slice(0, length))) length--;
    return shared.slice(0, length);
  }, keys[0] ?? "");
}

/**
 * undoOf is the button that previews the undo of an operation. The member adds the requests that got no answer,
 * because they have the same mark. A user who may not read the whole prefix begins with one side.
 */
function undoOf(tally: Tally, prefix: Bytes, side = prefix): Action | undefined {
  if (tally.revisions.length === 0) return undefined;
  const params = { p: mayReadAll(prefix) ? prefix : side, id: union(tally.revisions) };
  return { name: t.undo, run: () => go("undo", params) };
}

/** SubtreeJob shows what will happen, and starts it. */
export function SubtreeJob() {
  useLayoutEffect(() => () => void (asked.value = undefined), []);
  const job = asked.value;
  return job ? <Question key={`${job.kind} ${job.prefix}`} {...job} /> : null;
}

async function run(title: string, what: Change, keys: number): Promise<void> {
  const tally = await runJob(title, what.kind, keys, (tally) => changeAll(what, tally));
  // The form stays, with what was typed.
  if (tally.error && tally.done + tally.unknown === 0) throw new Error(`${t.nothingChanged} ${tally.error}`);
  asked.value = undefined;
  const { kind, prefix, to } = what;
  const written = { delete: prefix, copy: to, move: commonPrefix([prefix, to]) }[kind];
  showCounts(title, kind, tally, undoOf(tally, written, prefix));
  // Otherwise the user needs the old prefix: it has the rest.
  if (kind !== "delete" && tally.complete && route.value.page === "keys") {
    change({ p: to, k: undefined, tab: undefined });
  }
}

const shownNames = 100;

function Question({ kind, prefix }: { kind: Kind; prefix: Bytes }) {
  const first = useLoad((signal) => inspect<KeysPage>("keys", { ...range(prefix), limit: shownNames }, signal), []);
  const watched = useLoad((signal) => inspect<WatchersPage>("watchers", { ...range(prefix), limit: 1 }, signal), []);
  const watchers = num(watched.data?.count);
  const keys = num(first.data?.count);
  const verb = { delete: t.deleteKeys, copy: t.copyKeys, move: t.renameKeys }[kind];
  const title = titleOf(verb, prefix);
  const close = () => (asked.value = undefined);
  const form = useForm("subtree", { to: show(prefix) }, (values) => {
    const to = typed(values.to);
    if (kind !== "delete" && to === prefix) throw new Error(t.otherPrefixNeeded);
    if (kind !== "delete" && !mayWriteBelow(to)) throw new Error(t.mayNotWriteBelow(show(to)));
    return run(title, { kind, prefix, to, revision: num(first.data?.revision) }, keys).catch(async (e: Error) => {
      // The next attempt needs a list whose revision still exists.
      if (e.message.includes(t.refusals.compacted)) await first.refresh();
      throw e;
    });
  });
  const to = typed(form.values.to);
  const doubt = to === "" ? t.toTheRoot : prefix.endsWith("/") && !to.endsWith("/") && t.lacksSlash;
  return (
    <FormDialog of={form} title={title} verb={verb} bad={kind === "delete"} disabled={keys === 0} onClose={close}>
      <Load from={first}>
        {({ rows = [], bytes }) => (
          <>
            <p class="text">
              {t.keysAndBytes(count(keys), size(num(bytes)))}
              {watchers > 0 && ` · ${t.watchersFound(watchers)}`}
            </p>
            <MayLack below={[prefix]} />
            <ul class="plain mono names">
              {rows.map((r) => (
                <li key={r.key}>
                  {show(fromBase64(r.key))}
                  {kind !== "delete" && to !== prefix && <b> → {show(to + fromBase64(r.key).slice(prefix.length))}</b>}
                </li>
              ))}
              {keys > rows.length && <li class="quiet">{t.others(keys - rows.length)}</li>}
            </ul>
          </>
        )}
      </Load>
      {kind === "delete" ? (
        <p class="text quiet">{t.deleteKeysText}</p>
      ) : (
        <Field
          of={form}
          name="to"
          label={t.newPrefix}
          class="mono"
          autofocus
          hint={doubt && <span class="warn">{doubt}</span>}
        />
      )}
    </FormDialog>
  );
}
