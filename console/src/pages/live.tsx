// Live: who watches, which leases there are, and what changes now.
import { signal } from "@preact/signals";
import { useEffect, useRef, useState } from "preact/hooks";
import { holds } from "../aim.ts";
import { type CallError, call, follow, inspect, num } from "../api.ts";
import { type Bytes, fromBase64, range, reveal, show, toBase64 } from "../bytes.ts";
import { editing, mayWrite, rights } from "../cluster.ts";
import { clock, count, rate, size, span } from "../format.ts";
import { useLoad } from "../load.ts";
import { ask, tell } from "../parts/dialog.tsx";
import { Filter, tellNotChanged } from "../parts/form.tsx";
import { MayLack, None } from "../parts/none.tsx";
import { Scroll } from "../parts/scroll.tsx";
import { Empty, Failure, KeyName, Load, Tabs } from "../parts/small.tsx";
import { address, change, route } from "../route.ts";
import { t } from "../texts/texts.ts";
import { rangeName } from "./ranges.ts";
import type { Change, EventBatch, Lease, LeasesPage, Watcher, WatchersPage } from "../types.ts";

export function Live() {
  const parts = [
    { id: "watchers", name: t.watchers, to: address("live/watchers", prefixOnly()) },
    { id: "leases", name: t.leases, to: address("live/leases", prefixOnly()) },
    { id: "events", name: t.events, to: address("live/events", prefixOnly()) },
  ];
  const part = route.value.page.split("/")[1] ?? "watchers";
  const { p = "", id } = route.value.params;
  return (
    <>
      <header class="bar">
        <Tabs tabs={parts} now={part} label={t.pages.live} />
        <Below />
      </header>
      {part === "events" ? (
        <Events key={p} prefix={p} />
      ) : part === "leases" ? (
        <Leases prefix={p} id={id} />
      ) : (
        <WatcherTable of={{ prefix: p }} />
      )}
    </>
  );
}

const prefixOnly = () => ({ p: route.value.params.p });

/** Below is the field for the prefix of a page. */
export const Below = () => (
  <Filter
    name="prefix"
    class="wanted mono"
    data-key="/"
    type="search"
    label={t.below}
    placeholder={t.below}
    value={route.value.params.p ?? ""}
    onChange={(p) => change({ p: p || undefined, id: undefined }, true)}
  />
);

const every = 2000;

export function WatcherTable({ of }: { of: { key?: Bytes; prefix?: Bytes } }) {
  const wanted = of.key !== undefined ? { key: toBase64(of.key) } : range(of.prefix ?? "");
  const found = useLoad(
    (signal) => inspect<WatchersPage>("watchers", { ...wanted, limit: 200 }, signal),
    [of.key, of.prefix],
    every,
  );
  return (
    <Load from={found}>
      {({ watchers = [], count: all, missing = [], newest }) => (
        <>
          <p class="summary">
            {t.watchersFound(num(all))}
            {watchers.length < num(all) && ` · ${t.firstShown(count(watchers.length))}`}
            {missing.length > 0 && <span class="bad"> {t.membersMissing(missing.join(", "))}</span>}
          </p>
          {watchers.length === 0 ? (
            <None below={of.key === undefined ? [of.prefix ?? ""] : undefined} unknown={missing.length > 0}>
              {t.nobodyWatches}
            </None>
          ) : (
            <Scroll label={t.watchers}>
              <table>
                <thead>
                  <tr>
                    <th>{t.range}</th>
                    <th>{t.user}</th>
                    <th>{t.address}</th>
                    <th>{t.member}</th>
                    <th class="n">{t.since}</th>
                    {!newest && <th class="n">{t.delivered}</th>}
                    <th>{newest ? t.newestChange : t.state}</th>
                  </tr>
                </thead>
                <tbody>
                  {watchers.map((w, i) => (
                    <tr key={`${w.member} ${w.address} ${w.key} ${i}`}>
                      <td class="mono">{rangeName(w)}</td>
                      <td>{w.user || "–"}</td>
                      <td class="mono">{w.address || "–"}</td>
                      <td>{w.member}</td>
                      <td class="n">{w.since ? span(Date.now() / 1000 - num(w.since)) : "–"}</td>
                      {!newest && (
                        <td class="n">
                          {t.revision} {num(w.delivered)}
                        </td>
                      )}
                      <td class="word">{newest && w.delivery ? <Delivery of={w.delivery} /> : <Lag of={w} />}</td>
                    </tr>
                  ))}
                </tbody>
              </table>
            </Scroll>
          )}
        </>
      )}
    </Load>
  );
}

const Delivery = ({ of }: { of: NonNullable<Watcher["delivery"]> }) => (
  <span class={of === "PENDING" ? "state warn" : "state"}>{t.delivery[of]}</span>
);

const Lag = ({ of }: { of: Watcher }) =>
  num(of.waiting) > 0 ? (
    <span class="warn" title={t.behindHint}>
      ! {t.behindBy(count(num(of.waiting)))}
    </span>
  ) : (
    <span>{t.upToDate}</span>
  );

export const hexOf = (id: string) => BigInt.asUintN(64, BigInt(id)).toString(16).padStart(16, "0");
const idOf = (hex: string) => BigInt.asIntN(64, BigInt(`0x${hex}`)).toString();

export function LeaseLink({ id }: { id: string }) {
  const text = hexOf(id);
  return (
    <a href={address("live/leases", { id: text })}>
      {t.lease} <span class="mono">{text}</span>
    </a>
  );
}

/** The end of a lease deletes all its keys. Of a lease with very many, the page knows only the first ones. */
const mayEnd = ({ keys = [] }: Lease) =>
  rights.value?.root || (keys.length > 0 && keys.every((key) => mayWrite(fromBase64(key))));

const Ending = ({ of: { owner, keys = [], key_count } }: { of: Lease }) => (
  <>
    <p>
      {t.owner}: {owner ? reveal(owner) : t.notKnown} · {t.keyCount(count(num(key_count)))}
    </p>
    <ul class="plain mono names" hidden={keys.length === 0}>
      {keys.map((key) => (
        <li key={key}>{show(fromBase64(key))}</li>
      ))}
      {num(key_count) > keys.length && <li class="quiet">{t.others(num(key_count) - keys.length)}</li>}
    </ul>
    <p>{t.endLeaseText}</p>
  </>
);

function Leases({ prefix, id }: { prefix: Bytes; id?: string }) {
  const valid = !id || /^[0-9a-f]{1,16}$/i.test(id);
  const body = id && valid ? { id: idOf(id) } : { ...(prefix && range(prefix)), limit: 200 };
  const found = useLoad((signal) => inspect<LeasesPage>("leases", body, signal), [prefix, id], every);
  const end = async (lease: Lease) => {
    if (!(await ask(t.endLeaseQ(hexOf(lease.id)), <Ending of={lease} />, t.endLease, true))) return;
    try {
      await call("v3/lease/revoke", { ID: lease.id });
      tell(t.done);
    } catch (e) {
      tellNotChanged(e);
    }
    found.refresh();
  };
  return (
    <Load from={found}>
      {({ leases = [], count: all }) => (
        <>
          <p class="summary">
            {id ? <a href={address("live/leases")}>{t.allLeases}</a> : t.leasesFound(num(all))}
            {leases.length < num(all) && ` · ${t.firstShown(count(leases.length))}`}
          </p>
          {/* A lease is shown only to those who may read all its keys, wherever they are. */}
          {leases.length > 0 && !id && <MayLack below={[""]} />}
          {leases.length === 0 ? (
            <None below={[""]}>{id ? t.leaseEnded : t.noLeases}</None>
          ) : (
            <Scroll label={t.leases}>
              <table>
                <thead>
                  <tr>
                    <th>{t.lease}</th>
                    <th class="n">{t.left}</th>
                    <th class="n">{t.of}</th>
                    <th class="n">{t.keys}</th>
                    <th>{t.owner}</th>
                    <th>{t.keysOf}</th>
                    <td />
                  </tr>
                </thead>
                <tbody>
                  {leases.map((l) => {
                    const left = num(l.left) / 1000;
                    const late = left < num(l.ttl) / 4;
                    return (
                      <tr key={l.id}>
                        <td class="mono">{hexOf(l.id)}</td>
                        <td class={late ? "n warn" : "n"}>
                          {late && "! "}
                          {span(Math.max(0, left))}
                        </td>
                        <td class="n">{span(num(l.ttl))}</td>
                        <td class="n">{count(num(l.key_count))}</td>
                        <td>{l.owner || "–"}</td>
                        <td>
                          {(l.keys ?? []).slice(0, 3).map((k) => (
                            <span key={k}>
                              <KeyName name={fromBase64(k)} />{" "}
                            </span>
                          ))}
                          {num(l.key_count) > 3 && <span class="quiet">{t.others(num(l.key_count) - 3)}</span>}
                        </td>
                        <td class="actions pinned">
                          {editing.value && mayEnd(l) && (
                            <button type="button" class="link" onClick={() => end(l)}>
                              {t.endLease}
                            </button>
                          )}
                        </td>
                      </tr>
                    );
                  })}
                </tbody>
              </table>
            </Scroll>
          )}
        </>
      )}
    </Load>
  );
}

const keptChanges = 200;
const showEvery = 500; // milliseconds: nobody reads faster
const hiddenFor = 60_000;
const paused = signal(false);

function Happening({ of }: { of: Change }) {
  if (of.deleted) return <span class="bad">{t.endings[of.ending ?? "UNKNOWN"]}</span>;
  return <>{of.created ? t.wasCreated : t.wasChanged}</>;
}

function Events({ prefix }: { prefix: Bytes }) {
  const [changes, setChanges] = useState<Change[]>([]);
  const [error, setError] = useState<CallError | undefined>();
  const [pace, setPace] = useState({ perSecond: 0, all: 0 });
  const waiting = useRef<Change[]>([]);
  useEffect(() => {
    let ended = new AbortController();
    let next = 0; // the revision to go on with
    let left = false;
    let retry = 0;
    let hidden = 0;
    const batches: { at: number; count: number }[] = [];
    let all = 0; // changes since the page was opened
    // Batches only fill a list, and a timer shows it. Otherwise a slow browser would never do anything else.
    const take = (b: EventBatch) => {
      const now = Date.now();
      next = num(b.revision) + 1;
      batches.push({ at: now, count: num(b.count) });
      all += num(b.count);
      waiting.current = [...[...(b.changes ?? [])].reverse(), ...waiting.current].slice(0, keptChanges);
    };
    const timer = setInterval(() => {
      while (batches.length > 0 && batches[0].at < Date.now() - 5000) batches.shift();
      const perSecond = batches.reduce((n, x) => n + x.count, 0) / 5;
      setPace((old) => (old.perSecond === perSecond && old.all === all ? old : { perSecond, all }));
      if (!paused.value && !holds("table")) setChanges(waiting.current);
      if (batches.length > 0) setError(undefined);
    }, showEvery);
    const run = async () => {
      clearTimeout(retry);
      ended = new AbortController();
      const { signal } = ended;
      try {
        const body = { ranges: [range(prefix)], ...(next > 0 && { revision: String(next) }) };
        await follow<EventBatch>("events", body, signal, take);
      } catch (e) {
        if (signal.aborted) return;
        setError(e as CallError);
        if ((e as CallError).denied) return;
      }
      if (!left && !signal.aborted) retry = window.setTimeout(run, 200 + Math.random() * 4800);
    };
    const seen = () => {
      clearTimeout(hidden);
      if (document.hidden) hidden = window.setTimeout(() => ended.abort(), hiddenFor);
      else if (ended.signal.aborted) run();
    };
    run();
    document.addEventListener("visibilitychange", seen);
    return () => {
      left = true;
      clearInterval(timer);
      clearTimeout(retry);
      clearTimeout(hidden);
      ended.abort();
      document.removeEventListener("visibilitychange", seen);
    };
  }, [prefix]);
  const toggle = () => {
    paused.value = !paused.value;
    if (!paused.value) setChanges(waiting.current);
  };
  return (
    <>
      <p class="summary">
        {t.changesPerSecond(rate(pace.perSecond))} ·{" "}
        {pace.all > changes.length ? t.someShown(count(changes.length), count(pace.all)) : t.allShown}
        <button type="button" aria-pressed={paused.value} onClick={toggle}>
          {paused.value ? t.goOn : t.pause}
        </button>
      </p>
      {error && <Failure error={error} />}
      <MayLack below={[prefix]} />
      {changes.length === 0 ? (
        pace.all === 0 && !error && <Empty>{t.nothingYet}</Empty>
      ) : (
        <Scroll label={t.events}>
          <table class="events">
            <thead>
              <tr>
                <th>{t.time}</th>
                <th>{t.change}</th>
                <th>{t.key}</th>
                <th class="n">{t.valueSize}</th>
                <th class="n">{t.revision}</th>
              </tr>
            </thead>
            <tbody>
              {changes.map((c) => (
                <tr key={`${c.revision} ${c.key}`}>
                  <td class="mono quiet">{c.time ? clock(num(c.time)) : "–"}</td>
                  <td>
                    <Happening of={c} />
                  </td>
                  <td>
                    <KeyName name={fromBase64(c.key)} />
                  </td>
                  <td class="n">{c.deleted ? "" : size(num(c.size))}</td>
                  <td class="n quiet">{num(c.revision)}</td>
                </tr>
              ))}
            </tbody>
          </table>
        </Scroll>
      )}
    </>
  );
}
