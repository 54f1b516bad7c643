// The deleted keys of a prefix. The list is the preview of what comes back.
import { useEffect, useState } from "preact/hooks";
import { type Bytes, fromBase64, shellQuote, show } from "../bytes.ts";
import { editing } from "../cluster.ts";
import { count, size } from "../format.ts";
import { useLoad } from "../load.ts";
import { Dialog, tell } from "../parts/dialog.tsx";
import { Empty, Load } from "../parts/small.tsx";
import { t } from "../texts/texts.ts";
import { bringBack, type Deleted, type Deletions, findDeleted, maxDeleted } from "./deletions.ts";

interface Props {
  prefix: Bytes;
  onClose: () => void;
}

export function DeletedKeys({ prefix, onClose }: Props) {
  const loaded = useLoad((signal) => findDeleted(prefix, signal), [prefix]);
  return (
    <Dialog title={t.jobTitle(t.deletedKeys, prefix ? show(prefix) : t.everything)} wide changes onClose={onClose}>
      <Load from={loaded}>{(found) => <Preview found={found} prefix={prefix} onClose={onClose} />}</Load>
    </Dialog>
  );
}

function Preview({ found, prefix, onClose }: Props & { found: Deletions }) {
  const [since, setSince] = useState(found.keys.at(-1)?.revision ?? 0);
  const [done, setDone] = useState(-1);
  const [closed] = useState(new AbortController());
  useEffect(() => () => closed.abort(), [closed]);
  const chosen = found.keys.filter((k) => k.revision >= since);
  const back = chosen.filter((k) => !k.expired && !k.object);
  const undo = (revision: number) =>
    `cairn undo --at rev:${revision - 1} ${prefix[0] === "-" ? "-- " : ""}${shellQuote(prefix)}`;
  const keysSince = new Map(found.keys.map((k, i) => [k.revision, i + 1]));

  const run = async () => {
    let written = 0;
    let problem = "";
    setDone(0);
    try {
      for await (const n of bringBack(back)) {
        written += n;
        setDone(written);
        if (closed.signal.aborted) break;
      }
      if (written < back.length && !closed.signal.aborted) problem = t.notBack(count(back.length - written));
    } catch (e) {
      problem = (e as Error).message;
    }
    tell(`${t.broughtBack(count(written))} ${problem}`, undefined, problem !== "");
    if (!closed.signal.aborted) onClose();
  };
  return (
    <>
      {chosen.length === 0 ? (
        <Empty>{t.noDeletedKeys}</Empty>
      ) : (
        <>
          <label>
            {t.deletedSince}
            <select value={since} disabled={done >= 0} onChange={(e) => setSince(Number(e.currentTarget.value))}>
              {[...keysSince].map(([revision, keys]) => (
                <option key={revision} value={revision}>
                  {t.revisionAndKeys(count(revision), count(keys))}
                </option>
              ))}
            </select>
          </label>
          <Rows keys={chosen} />
          <p class="text">
            {t.comeBack(count(back.length))}{" "}
            {back.length < chosen.length && t.stayDeleted(count(chosen.length - back.length))}
          </p>
        </>
      )}
      {chosen.some((k) => k.object) && (
        <p class="text">
          {t.objectsNeedUndo} <code>{undo(since)}</code>
        </p>
      )}
      {found.omitted > 0 && (
        <p class="text">
          {t.moreDeleted(count(maxDeleted))} <code>{undo(found.omitted)}</code>
        </p>
      )}
      {found.compacted > 0 && <p class="text quiet">{t.compactedBefore(count(found.compacted))}</p>}
      {done >= 0 && <progress max={back.length} value={done} aria-label={t.bringBack} />}
      <footer>
        {!editing.value && back.length > 0 && <span class="quiet">{t.bringBackNeedsEditing}</span>}
        <button type="button" onClick={onClose}>
          {done >= 0 ? t.stop : t.cancel}
        </button>
        <button type="button" class="main" disabled={!editing.value || done >= 0 || back.length === 0} onClick={run}>
          {t.bringBack}
        </button>
      </footer>
    </>
  );
}

const rowsAtOnce = 100;

function Rows({ keys }: { keys: Deleted[] }) {
  const [rows, setRows] = useState(rowsAtOnce);
  return (
    <div class="names deleted">
      <table>
        <thead>
          <tr>
            <th>{t.key}</th>
            <th>{t.value}</th>
            <th class="n">{t.valueSize}</th>
            <th class="n">{t.deletedAt}</th>
          </tr>
        </thead>
        <tbody>
          {keys.slice(0, rows).map((k) => (
            <tr key={k.key} class={k.expired ? "quiet" : ""}>
              <td>
                <span class="key">{show(fromBase64(k.key))}</span>
              </td>
              <td class={k.expired ? "cut" : "cut mono"}>
                {k.expired ? t.itsLeaseEnded : show(k.excerpt) + (k.size > k.excerpt.length ? "…" : "")}
              </td>
              <td class="n">{size(k.size)}</td>
              <td class="n">{count(k.revision)}</td>
            </tr>
          ))}
        </tbody>
      </table>
      {keys.length > rows && (
        <button type="button" class="link" onClick={() => setRows(2 * rows)}>
          {t.others(keys.length - rows)}
        </button>
      )}
    </div>
  );
}
