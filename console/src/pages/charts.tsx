// The charts of the page Overview: one line for each member.
import { useMemo, useRef } from "preact/hooks";
import { inspect } from "../api.ts";
import { rate, seconds, size, sizeTick, timeTick } from "../format.ts";
import { useLoad } from "../load.ts";
import { Chart } from "../parts/chart.tsx";
import { Load } from "../parts/small.tsx";
import { happening } from "../texts/server.ts";
import { t } from "../texts/texts.ts";
import type { ClusterReport } from "../types.ts";
import { colorsOf } from "./colors.ts";
import { nameOf } from "./members.ts";
import { extend, type Hour, type Measure, newest, noHour, periods } from "./timelines.ts";

const every = 5000;

/** useHour returns the last hour, or undefined before the first answer. The frame reports errors. */
export function useHour(): Hour | undefined {
  const known = useRef(noHour);
  const load = async (signal: AbortSignal) => {
    const { timelines = [] } = await inspect<ClusterReport>("cluster", { timelines: true }, signal);
    known.current = extend(known.current, timelines);
    return known.current;
  };
  return useLoad(load, [], every).data;
}

const perSecond = { text: rate, tick: rate, least: 1 };
const duration = { text: seconds, tick: timeTick, least: 0.001 };
const charts = [
  ["writes", perSecond],
  ["reads", perSecond],
  ["write_p99", duration],
  ["read_p99", duration],
  ["sync_p99", duration],
  ["db_size", { text: size, tick: sizeTick, least: 1000 }],
] as const;

export function Charts({ r, hour }: { r: ClusterReport; hour?: Hour }) {
  const library = useLoad(() => import("uplot"), []);
  const members = r.members ?? [];
  const h = hour ?? noHour;
  const without = members.filter((m) => !m.error && !h.members.has(m.id));
  const colors = colorsOf(members);
  const linesOf = (measure: Measure) =>
    members.flatMap((m, i) => {
      const points = h.members.get(m.id);
      if (!points) return [];
      const values = h.times.map((time) => points.get(time)?.[measure] ?? null);
      return { name: nameOf(m), color: colors[i], values, now: newest(h, m.id)?.[measure] ?? null };
    });
  const lines = useMemo(() => charts.map(([measure]) => linesOf(measure)), [h, members.map(nameOf).join()]);
  const alarms = members.flatMap((m) => m.alarms ?? []);
  const marks = periods(r.happenings ?? [], alarms, h.times).map((p) => ({ ...p, text: happening(p.cause) }));
  return (
    <section>
      <header class="titled">
        <h2>{t.lastHour}</h2>
        <p class="legend">
          <span>
            <i class="period election" /> {t.election}
          </span>
          <span>
            <i class="period alarm" /> {t.alarm}
          </span>
        </p>
      </header>
      <Load from={{ ...library, data: hour && library.data }}>
        {({ default: Plot }) => (
          <>
            {h.times.length > 0 && (
              <div class="charts">
                {charts.map(([measure, unit], i) => (
                  <Chart
                    key={measure}
                    Plot={Plot}
                    title={t.charts[measure]}
                    unit={unit}
                    times={h.times}
                    lines={lines[i]}
                    marks={marks}
                  />
                ))}
              </div>
            )}
            {without.length > 0 && <p class="quiet uncharted">{t.noTimeline(without.map(nameOf).join(", "))}</p>}
          </>
        )}
      </Load>
    </section>
  );
}
