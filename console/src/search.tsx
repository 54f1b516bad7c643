// Search everywhere: pages, keys, members, a lease or a revision, and with Tab the text of names and values.
import { signal } from "@preact/signals";
import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";
import { inspect, num, stream } from "./api.ts";
import { available, pages } from "./pages.ts";
import { type Bytes, fromBase64, range, reveal, show, toText, typed } from "./bytes.ts";
import { report } from "./cluster.ts";
import { count } from "./format.ts";
import { Dialog } from "./parts/dialog.tsx";
import { doubtOf } from "./parts/none.tsx";
import { explain, folder } from "./parts/small.tsx";
import { address, route } from "./route.ts";
import { t } from "./texts/texts.ts";
import type { KeysPage, SearchBatch } from "./types.ts";

export const searching = signal(false);

interface Hit {
  kind: string;
  name: string;
  detail?: string;
  to: string;
}

/** Deep is the state of a search in names and values. */
interface Deep {
  prefix: Bytes;
  hits: Hit[];
  progress: string;
  done: boolean;
  complete?: boolean; // it has looked at each key below the prefix
}

const keyHit = (key: Bytes, detail?: string): Hit => ({
  kind: t.key,
  name: show(key),
  detail,
  to: address("keys", { p: folder(key), k: key }),
});

/** instant returns what the page knows without a call. */
function instant(text: string): Hit[] {
  const low = text.toLowerCase();
  const found: Hit[] = [];
  for (const p of pages) {
    if (available(p) && t.pages[p].toLowerCase().includes(low))
      found.push({ kind: t.page, name: t.pages[p], to: address(p) });
  }
  for (const m of report.value?.members ?? []) {
    if (m.name?.toLowerCase().includes(low)) found.push({ kind: t.member, name: m.name, to: address("overview") });
  }
  if (/^[0-9a-f]{9,16}$/.test(low) && available("live")) {
    found.push({ kind: t.lease, name: low, to: address("live/leases", { id: low }) });
  }
  return found.slice(0, 6);
}

export function Search() {
  const [text, setText] = useState("");
  const [keys, setKeys] = useState<Bytes[]>([]);
  const [deep, setDeep] = useState<Deep | undefined>();
  const [active, setActive] = useState(0);
  const stop = useRef<AbortController | undefined>(undefined);
  const list = useRef<HTMLUListElement>(null);
  const close = () => (searching.value = false);
  const inV2 = route.value.page === "keys" && route.value.params.v === "2";
  const below = route.value.page === "keys" && !inV2 ? (route.value.params.p ?? "") : "";

  useEffect(() => () => stop.current?.abort(), []);
  // At once: later, it would stop a search that Tab has begun for the new text.
  useLayoutEffect(() => {
    stop.current?.abort();
    stop.current = undefined;
    setDeep(undefined);
    setActive(0);
    if (!text) return setKeys([]);
    const ended = new AbortController();
    const timer = setTimeout(() => {
      inspect<KeysPage>("keys", { ...range(typed(text)), limit: 8 }, ended.signal).then(
        (page) => setKeys((page.rows ?? []).map((r) => fromBase64(r.key))),
        () => setKeys([]), // the other hits stay useful
      );
    }, 80);
    return () => {
      clearTimeout(timer);
      ended.abort();
    };
  }, [text]);

  const searchDeep = async (prefix: Bytes) => {
    stop.current?.abort();
    const ended = new AbortController();
    stop.current = ended;
    let hits: Hit[] = [];
    setActive(0);
    setDeep({ prefix, hits, progress: "", done: false });
    // A backslash may begin an escape, or belong to the text, as in C:\\data. So both readings are searched.
    const unescaped = toText(typed(text));
    const readings = [...new Set([text, unescaped ?? text])];
    let endedEarly = false;
    try {
      for (const wanted of readings) {
        const body = { ...range(prefix), text: wanted, values: true, limit: 100 };
        await stream<SearchBatch>("search", body, ended.signal, (batch) => {
          const found = (batch.hits ?? []).map((h) =>
            keyHit(fromBase64(h.row.key), h.in_value ? h.excerpt : undefined),
          );
          hits = [...hits, ...found.filter((h) => !hits.some((old) => old.to === h.to))];
          endedEarly ||= !!batch.next;
          const progress = [
            t.searched(count(num(batch.searched)), count(num(batch.count))),
            endedEarly && t.searchEndedEarly,
            unescaped === undefined && t.searchNeedsText,
          ];
          const done = !!batch.done && wanted === readings.at(-1);
          const complete = done && !endedEarly && unescaped !== undefined;
          setDeep({ prefix, hits, progress: progress.filter(Boolean).join(" · "), done, complete });
        });
      }
      setDeep((d) => d && { ...d, done: true });
    } catch (e) {
      if (stop.current !== ended) return; // the text or the prefix has changed
      setDeep({ prefix, hits, progress: ended.signal.aborted ? t.stopped : explain(e), done: true });
    }
  };

  // Until the member responds, the keys are those of an earlier text. Enter must not open one that no longer matches.
  const keyHits = keys.filter((k) => k.startsWith(typed(text))).map((k) => keyHit(k));
  const hits = deep ? deep.hits : text ? [...keyHits, ...instant(text)] : instant("");
  useLayoutEffect(() => void list.current?.children[active]?.scrollIntoView({ block: "nearest" }), [active]);
  const key = (e: KeyboardEvent) => {
    if (e.isComposing) return; // the keys belong to an input method
    if (e.key === "ArrowDown") setActive(Math.max(0, Math.min(hits.length - 1, active + 1)));
    else if (e.key === "ArrowUp") setActive(Math.max(0, active - 1));
    else if (e.key === "Tab" && !e.shiftKey && text && !deep) searchDeep(below);
    else if (e.key === "Enter" && hits[active]) {
      location.hash = hits[active].to;
      close();
    } else if (e.key === "Escape")
      close(); // the browser would only empty the field
    else return;
    e.preventDefault();
  };
  return (
    <Dialog title={t.searchAll} wide onClose={close}>
      <input
        type="search"
        class="big"
        autofocus
        placeholder={t.searchHint}
        aria-label={t.searchAll}
        value={text}
        onInput={(e) => setText(e.currentTarget.value)}
        onKeyDown={key}
      />
      {inV2 && <p class="warning">{t.searchSkipsV2}</p>}
      <ul class="hits" ref={list}>
        {hits.map((h, i) => (
          <li key={`${h.to} ${i}`}>
            <a href={h.to} class={i === active ? "active" : ""} onClick={close}>
              <span class="quiet">{h.kind}</span> <span class="key">{h.name}</span>
              {h.detail && <span class="excerpt">{reveal(h.detail)}</span>}
            </a>
          </li>
        ))}
      </ul>
      <footer class="between">
        {text && !deep && (
          <button type="button" class="link" onClick={() => searchDeep(below)}>
            <kbd>Tab</kbd> {t.searchDeep(below ? show(below) : t.everything)}
          </button>
        )}
        {deep && (
          <span class="quiet" role="status">
            {deep.prefix ? t.searchedBelow(show(deep.prefix)) : t.searchedAll} {deep.progress}
            {deep.complete && hits.length === 0 && ` · ${doubtOf({ below: [deep.prefix] }) || t.nothingFound}`}
          </span>
        )}
        {deep?.prefix && (
          <button type="button" onClick={() => searchDeep("")}>
            {t.searchAllKeys}
          </button>
        )}
        {deep && !deep.done && (
          <button type="button" onClick={() => stop.current?.abort()}>
            {t.stop}
          </button>
        )}
      </footer>
    </Dialog>
  );
}
