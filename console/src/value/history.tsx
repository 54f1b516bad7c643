// Who changed the key, and from what? Two marked versions are compared; one can be written again.
import { useEffect, useRef, useState } from "preact/hooks";
import { num } from "../api.ts";
import { type Bytes, fromBase64, reveal, toText } from "../bytes.ts";
import { editing, mayWrite, report } from "../cluster.ts";
import { useFollow } from "../follow.ts";
import { count, size } from "../format.ts";
import { useLoad } from "../load.ts";
import { Dialog } from "../parts/dialog.tsx";
import { Scroll } from "../parts/scroll.tsx";
import { Empty, Load, Time } from "../parts/small.tsx";
import { inOrder, withCompacted } from "../past.ts";
import { t } from "../texts/texts.ts";
import type { Version } from "../types.ts";
import { Restore } from "../undo/key.tsx";
import { Compare } from "./compare.tsx";
import { difference } from "./difference.ts";
import { endingOf } from "./ending.ts";
import { detect, isKubernetes } from "./formats.ts";
import { CompareObjects, Decoded, Diff } from "./object.tsx";
import { newestRevision, versionsIn, versionsOf } from "./versions.ts";

/** describe tells the step from the older version in a few words. */
function describe(now: Version, before: Version | undefined) {
  if (now.deleted) return t.endings[endingOf(now, before)];
  if (num(now.version) === 1) return t.wasCreated;
  if (!before) return "";
  const [a, b] = [fromBase64(before.value), fromBase64(now.value)];
  if (a === b || !isKubernetes(a) || !isKubernetes(b)) return difference(a, b);
  return (
    <Decoded before={a} after={b}>
      {({ diff }) => <Diff lines={diff} />}
    </Decoded>
  );
}

export function History({ key_, changed }: { key_: Bytes; changed: () => void }) {
  const pages = useRef(1);
  const [marked, setMarked] = useState<string[]>([]);
  const [comparing, setComparing] = useState(false);
  const [restoring, setRestoring] = useState<{ revision: number; until: number }>();
  const revision = num(report.value?.revision);
  const found = useLoad((signal) => versionsOf(key_, pages.current, signal), [key_]);
  // The local history can be long, so its versions come later.
  const whole = useLoad(
    async (signal) => found.data && withCompacted(key_, found.data, versionsIn(pages.current), signal),
    [key_],
  );
  useEffect(() => void whole.refresh(), [found.data]);
  const isCurrent = async () => (await newestRevision(key_)) === found.data?.versions?.[0]?.revision;
  useFollow("table", async (rows) => (await isCurrent()) || found.follow(rows));
  const older = () => {
    pages.current++;
    found.refresh();
  };
  const mark = (v: Version) => {
    const rest = marked.filter((r) => r !== v.revision);
    setMarked(rest.length < marked.length ? rest : [...rest.slice(-1), v.revision]);
  };
  const restore = (v: Version, next: Version) =>
    setRestoring({ revision: num(v.revision), until: num(next.revision) - 1 });
  const after = () => {
    changed();
    found.refresh();
  };
  return (
    <Load from={found}>
      {(stored) => {
        const page = whole.data ?? stored;
        const versions = inOrder(page.versions ?? []);
        const pair = versions.filter((v) => marked.includes(v.revision)); // the newest first
        const who = versions.some((v) => v.user || v.address || v.other_user);
        return (
          <>
            {versions.length === 0 && whole.data && <Empty>{t.noHistory}</Empty>}
            {versions.length > 0 && (
              <Scroll label={t.history}>
                <table>
                  <thead>
                    <tr>
                      <td />
                      <th class="n">{t.revision}</th>
                      <th>{t.when}</th>
                      {who && <th>{t.who}</th>}
                      <th class="n">{t.valueSize}</th>
                      <th>{t.change}</th>
                      <td />
                    </tr>
                  </thead>
                  <tbody>
                    {versions.map((v, i) => (
                      <tr key={v.revision}>
                        <td>
                          <input
                            type="checkbox"
                            aria-label={t.mark(num(v.revision))}
                            disabled={v.deleted}
                            checked={marked.includes(v.revision)}
                            onChange={() => mark(v)}
                          />
                        </td>
                        <td class="n">{num(v.revision)}</td>
                        <td>
                          <Time ms={num(v.time)} />
                        </td>
                        {who && (
                          <td>
                            {v.user || (v.other_user ? t.anotherUser : "–")} <span class="quiet">{v.address}</span>
                          </td>
                        )}
                        <td class="n">{v.deleted ? "–" : size(num(v.size))}</td>
                        <td class="change">
                          {describe(v, versions[i + 1])}
                          {v.reason && <q>{reveal(v.reason)}</q>}
                        </td>
                        <td>
                          {editing.value && mayWrite(key_) && !v.deleted && i > 0 && (
                            <button type="button" class="link" onClick={() => restore(v, versions[i - 1])}>
                              {t.restore}
                            </button>
                          )}
                        </td>
                      </tr>
                    ))}
                  </tbody>
                </table>
              </Scroll>
            )}
            <p class="facts">
              <button type="button" disabled={pair.length !== 2} onClick={() => setComparing(true)}>
                {t.compareMarked}
              </button>
              <button type="button" data-key="r" onClick={found.refresh}>
                {t.refresh}
              </button>
              {page.more && (
                <button type="button" onClick={older}>
                  {t.older}
                </button>
              )}
              <span class="quiet">
                {num(page.compacted) > 0 &&
                  (whole.data ? t.compactedBefore(num(page.compacted)) : (whole.error?.message ?? t.readingPast))}
                {revision > 0 && versions.length > 0 && !who && ` ${t.noAuditLog}`}
              </span>
            </p>
            {comparing && pair.length === 2 && (
              <TwoVersions old={pair[1]} now={pair[0]} onClose={() => setComparing(false)} />
            )}
            {restoring && (
              <Restore key_={key_} {...restoring} onSaved={after} onClose={() => setRestoring(undefined)} />
            )}
          </>
        );
      }}
    </Load>
  );
}

function TwoVersions({ old, now, onClose }: { old: Version; now: Version; onClose: () => void }) {
  const [a, b] = [fromBase64(old.value), fromBase64(now.value)];
  const [left, right] = [toText(a), toText(b)];
  const head = (v: Version) => (
    <span>
      {t.revision} {num(v.revision)} · <Time ms={num(v.time)} /> {v.user}
    </span>
  );
  return (
    <Dialog title={t.comparison} wide onClose={onClose}>
      <div class="columns quiet">
        {head(old)}
        {head(now)}
      </div>
      {isKubernetes(a) || isKubernetes(b) ? (
        <CompareObjects before={a} after={b} />
      ) : left !== undefined && right !== undefined ? (
        <Compare before={left} after={right} format={detect(b)} readOnly label={t.comparison} />
      ) : (
        <p class="text">{t.bytesOf(count(a.length), count(b.length))}</p>
      )}
    </Dialog>
  );
}
