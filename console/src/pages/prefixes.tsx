// Prefixes: what fills the store, and what floods it.
import { hierarchy, treemap, treemapResquarify } from "d3-hierarchy";
import { useLayoutEffect, useMemo, useRef, useState } from "preact/hooks";
import { inspect, memberSeconds, num } from "../api.ts";
import { available } from "../pages.ts";
import { type Bytes, fromBase64, reveal, show, toBase64 } from "../bytes.ts";
import { count, growth, percentOf, rate, size, span } from "../format.ts";
import { useLoad } from "../load.ts";
import { MayLack, None } from "../parts/none.tsx";
import { Scroll } from "../parts/scroll.tsx";
import { Choice, Empty, Load, NoKeys, Share, Tabs, Time } from "../parts/small.tsx";
import { address, change, go, route } from "../route.ts";
import { t } from "../texts/texts.ts";
import type { Child, Rate, TreePage } from "../types.ts";

const orders = { size: "SIZE", growth: "GROWTH", writes: "WRITES", reads: "READS", watchers: "WATCHERS" } as const;
type By = keyof typeof orders;
const spans: Record<string, number> = { "1m": 60, "1h": 3600, "1d": 86400 };
const every = 5000;

interface Entry extends Child {
  prefix: Bytes;
  grown: number;
  rest?: boolean;
}

const entry = (c: Child): Entry => ({
  ...c,
  prefix: fromBase64(c.name),
  grown: num(c.bytes) - num(c.bytes_before),
});

const amounts: Record<By, (e: Entry) => number> = {
  size: (e) => num(e.bytes),
  growth: (e) => Math.max(0, e.grown),
  writes: (e) => e.writes?.per_second ?? 0,
  reads: (e) => e.reads?.per_second ?? 0,
  watchers: (e) => num(e.watchers),
};

export function Prefixes() {
  const { p: prefix = "", by = "size", span: over = "1h", sep = "/" } = route.value.params;
  const order = by in orders ? (by as By) : "size";
  const body = {
    prefix: toBase64(prefix),
    separator: toBase64(sep),
    order: orders[order],
    limit: 60,
    split: true,
    span: String(spans[over] ?? 3600),
  };
  const found = useLoad(
    async (signal) => {
      const page = await inspect<TreePage>("tree", body, signal);
      return { page, now: memberSeconds() };
    },
    [prefix, order, over, sep],
    every,
  );
  const to = (by: By) => address("prefixes", { ...route.value.params, by: by === "size" ? undefined : by });
  return (
    <>
      <header class="bar">
        <Path prefix={prefix} sep={sep} />
        <Tabs
          label={t.orderBy}
          now={order}
          tabs={(Object.keys(orders) as By[]).map((id) => ({ id, name: t.orders[id], to: to(id) }))}
        />
        <label class="beside">
          {t.over}
          <Choice
            label={t.over}
            value={over}
            options={[
              ["1m", t.minute],
              ["1h", t.hour],
              ["1d", t.day],
            ]}
            onChange={(span) => change({ span: span === "1h" ? undefined : span })}
          />
        </label>
      </header>
      <Load from={found}>{(data) => <Shares {...data} order={order} wanted={spans[over] ?? 3600} sep={sep} />}</Load>
    </>
  );
}

function Path({ prefix, sep }: { prefix: Bytes; sep: Bytes }) {
  const steps: { name: string; to: Bytes }[] = [];
  for (let from = 0; from < prefix.length;) {
    const at = prefix.indexOf(sep, from);
    const end = at < 0 ? prefix.length : at + sep.length;
    steps.push({ name: show(prefix.slice(from, end)), to: prefix.slice(0, end) });
    from = end;
  }
  const link = (p?: Bytes) => address("prefixes", { ...route.value.params, p });
  return (
    <nav class="path" aria-label={t.prefix}>
      <a href={link()}>{t.all}</a>
      {steps.map((s) => (
        <a key={s.to} href={link(s.to)} class="key">
          {s.name}
        </a>
      ))}
    </nav>
  );
}

interface SharesProps {
  page: TreePage;
  now: number; // when the member has answered
  order: By;
  wanted: number; // seconds of growth
  sep: Bytes;
}

function Shares({ page, now, order, wanted, sep }: SharesProps) {
  // A member notes the sizes once a minute, and only since its start. The labels name the span that it has used.
  const over = page.sizes_since ? Math.max(0, now - num(page.sizes_since)) : 0;
  const entries = (page.children ?? []).map(entry);
  if (page.rest && num(page.rest.keys) > 0) entries.push({ ...entry(page.rest), rest: true });
  const total = page.total ? entry(page.total) : undefined;
  if (entries.length === 0)
    return (
      <Empty>
        <NoKeys prefix={route.value.params.p ?? ""} />
      </Empty>
    );
  const prefix = route.value.params.p ?? "";
  const since = num(order === "reads" || order === "writes" ? page.rates_since : page.sizes_since);
  const young = since > 0 && now - since < wanted;
  const top = entries.filter((e) => !e.rest).sort((a, b) => amounts[order](b) - amounts[order](a))[0];
  const whole = entries.reduce((n, e) => n + amounts[order](e), 0);
  const share = top ? Math.round(percentOf(amounts[order](top), whole)) : 0;
  return (
    <>
      {total && (
        <p class="summary">
          {t.keysAndBytes(count(num(total.keys)), size(num(total.bytes)))}
          {young && (
            <span class="quiet">
              {t.countedSince} <Time ms={since * 1000} />
            </span>
          )}
          {(page.missing ?? []).length > 0 && <span class="bad">{t.membersMissing(page.missing!.join(", "))}</span>}
        </p>
      )}
      {whole > 0 && <MayLack below={[prefix]} />}
      {whole > 0 ? (
        <Tiles entries={entries} order={order} over={over} />
      ) : (
        <None below={[prefix]} unknown={!isKnown(page, order)}>
          {t.nothingOf(t.orders[order])}
        </None>
      )}
      {top && share >= 50 && entries.length > 1 && (
        <p class="sentence">
          {t.mostOf(show(top.prefix), share, t.orders[order])}{" "}
          <a href={address("live/events", { p: top.prefix })}>{t.watchLive}</a>
          {available("limits") && (
            <>
              {" "}
              · <a href={address("limits", { p: top.prefix })}>{t.limitIt}</a>
            </>
          )}
        </p>
      )}
      <Table entries={entries} order={order} over={over} sep={sep} />
    </>
  );
}

/** isKnown reports whether the members have measured the figure of an order. */
function isKnown(page: TreePage, order: By): boolean {
  if (order === "size") return true;
  if (order === "growth") return !!page.sizes_since;
  return !page.missing?.length && (order === "watchers" || !!page.rates_since);
}

/** open leads into a prefix, or to a key. */
const open = (e: Entry) =>
  e.is_key ? address("keys", { k: e.prefix }) : address("prefixes", { ...route.value.params, p: e.prefix });

interface Tile {
  name: string;
  entry?: Entry;
  children?: Tile[];
}

function Tiles({ entries, order, over }: { entries: Entry[]; order: By; over: number }) {
  const box = useRef<HTMLDivElement>(null);
  const [width, setWidth] = useState(0);
  const height = width < 500 ? 260 : 300;
  useLayoutEffect(() => {
    const resized = new ResizeObserver(() => setWidth(box.current?.clientWidth ?? 0));
    resized.observe(box.current!);
    return () => resized.disconnect();
  }, []);
  // The sorted names keep each tile at its place when the sizes change.
  const tiles = useMemo(() => {
    const sorted = [...entries]
      .filter((e) => amounts[order](e) > 0)
      .sort((a, b) => amounts[order](b) - amounts[order](a));
    const root = hierarchy<Tile>({ name: "", children: sorted.map((e) => ({ name: e.prefix, entry: e })) }).sum((d) =>
      d.entry ? amounts[order](d.entry) : 0,
    );
    return treemap<Tile>().tile(treemapResquarify).size([width, height]).paddingInner(2).round(true)(root).leaves();
  }, [entries, order, width]);
  const most = Math.max(0, ...entries.filter((e) => !e.rest).map((e) => e.grown));
  // A tile has the colour of the last bound that its growth exceeds.
  const bounds = most > 0 ? [...new Set([100, 10, 2].map((part) => Math.floor(most / part)))] : [];
  const heat = (e: Entry) => bounds.filter((bound) => e.grown > bound).length;
  return (
    <div>
      <div class="tiles" ref={box} style={{ height: `${height}px` }}>
        {tiles.map((tile) => {
          const e = tile.data.entry!;
          const [w, h] = [tile.x1 - tile.x0, tile.y1 - tile.y0];
          const style = { left: `${tile.x0}px`, top: `${tile.y0}px`, width: `${w}px`, height: `${h}px` };
          const name = e.rest ? t.otherPrefixes : show(e.prefix);
          const value = valueOf(e, order);
          // Each level may need a line. The last levels tell tiles apart, so the first ones go.
          const lines = Math.max(1, Math.floor((h - 28) / 20));
          const levels = name.split(/(?<=\/)/);
          const fitting = name.length * 8 < w - 16 ? levels : levels.slice(-lines);
          const text = w > 64 && h > 24 && (
            <>
              <b class="key">
                {fitting.map((level, i) => (
                  <span key={i}>
                    {i === 0 && fitting.length < levels.length && "…"}
                    {level}
                  </span>
                ))}
              </b>
              {h > 44 && <span>{value}</span>}
            </>
          );
          const title = `${name}\n${value}\n${t.grew(growth(e.grown))}`;
          return e.rest ? (
            <span key="rest" class="tile rest" style={style} title={title}>
              {text}
            </span>
          ) : (
            <a
              key={e.prefix}
              class={`tile grow-${heat(e)}`}
              style={style}
              title={title}
              href={open(e)}
              aria-label={text ? undefined : title}
            >
              {text}
            </a>
          );
        })}
      </div>
      <p class="legend heat">
        <span>{t.mapLegend(t.orders[order], span(over))}</span>
        <span>
          <i /> ≤ {size(bounds[0] ?? 0)}
        </span>
        {bounds.map((bound, i) => (
          <span key={bound}>
            <i class={`grow-${i + 1}`} /> &gt; {size(bound)}
          </span>
        ))}
      </p>
    </div>
  );
}

function valueOf(e: Entry, order: By): string {
  if (order === "growth") return growth(e.grown);
  if (order === "size") return size(num(e.bytes));
  return order === "watchers" ? count(num(e.watchers)) : `${rate(amounts[order](e))}/s`;
}

const perSecond = (r?: Rate) => {
  if (!r?.per_second) return "–";
  const error = Math.round((r.error ?? 0) * 100);
  return (
    <>
      {rate(r.per_second)}
      {error > 0 && <span class="quiet"> ± {error} %</span>}
    </>
  );
};

/** topUser names who makes the figure of the order. Who writes most often may add no byte. */
function topUser(e: Entry, order: By): string {
  if (order === "size" || order === "growth") return e.top_grower ?? "";
  return order === "watchers" ? "" : (e[order]?.top_user ?? "");
}

function Table({ entries, order, over, sep }: { entries: Entry[]; order: By; over: number; sep: Bytes }) {
  const [held, setHeld] = useState<Bytes[] | undefined>(); // the order while somebody points at the table
  const sorted = [...entries].sort((a, b) => +!!a.rest - +!!b.rest || amounts[order](b) - amounts[order](a));
  if (held) sorted.sort((a, b) => place(held, a) - place(held, b));
  const hold = () => setHeld(sorted.map((e) => e.prefix));
  const whole = sorted.reduce((n, e) => n + num(e.bytes), 0);
  const withUsers = sorted.some((e) => topUser(e, order));
  return (
    <Scroll label={t.pages.prefixes} onMouseEnter={hold} onMouseLeave={() => setHeld(undefined)}>
      <table>
        <thead>
          <tr>
            <th>{t.prefix}</th>
            <th class="n">{t.keys}</th>
            {(["size", "growth", "writes", "reads", "watchers"] as By[]).map((by) => (
              <th key={by} class="n" aria-sort={by === order ? "descending" : undefined}>
                <button type="button" class="plain" onClick={() => change({ by: by === "size" ? undefined : by })}>
                  {t.orders[by]}
                  {(by === "reads" || by === "writes") && "/s"}
                  {by === "growth" && ` ${span(over)}`}
                  {by === order && " ↓"}
                </button>
              </th>
            ))}
            {withUsers && (
              <th title={t.inLastMinute}>{order === "size" || order === "growth" ? t.addedBy : t.mostlyBy}</th>
            )}
            <td />
          </tr>
        </thead>
        <tbody>
          {sorted.map((e) => (
            <tr key={e.rest ? "rest" : e.prefix}>
              <td>
                {e.rest ? (
                  <span class="quiet">{t.otherPrefixes}</span>
                ) : (
                  <a class="key" href={open(e)}>
                    {show(e.prefix)}
                  </a>
                )}
              </td>
              <td class="n">{count(num(e.keys))}</td>
              <td class="n">
                <Share part={num(e.bytes)} whole={whole} />
                <span>{size(num(e.bytes))}</span>{" "}
              </td>
              <td class="n">
                {e.growth_at_least && "≥ "}
                {growth(e.grown)}
              </td>
              <td class="n">{perSecond(e.writes)}</td>
              <td class="n">{perSecond(e.reads)}</td>
              <td class="n">{count(num(e.watchers))}</td>
              {withUsers && <td>{reveal(topUser(e, order))}</td>}
              <td>
                {!e.rest && (
                  <button
                    type="button"
                    class="link end"
                    onClick={() => go("keys", { p: e.prefix, sep: sep === "/" ? undefined : sep })}
                  >
                    {t.pages.keys}
                  </button>
                )}
              </td>
            </tr>
          ))}
        </tbody>
      </table>
    </Scroll>
  );
}

function place(order: Bytes[], e: Entry): number {
  const i = order.indexOf(e.prefix);
  return i < 0 ? order.length : i;
}
