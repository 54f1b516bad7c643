// A chart over time. uPlot draws lines and axes. Values and marks are elements, which screen readers can read.
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import type uPlot from "uplot";
import { clock, minuteOf } from "../format.ts";
import { dark, lang } from "../prefs.ts";

interface Props {
  Plot: typeof uPlot;
  title: string;
  /** How a value and a number of the axis are written. The axis goes up to least, or further. */
  unit: { text: (n: number) => string; tick: (n: number) => string; least: number };
  /** Unix times in seconds, evenly spaced. */
  times: number[];
  lines: { name: string; color: number; values: (number | null)[]; now: number | null }[];
  marks: { kind: string; from: number; to: number; text: string }[];
}

const colorName = (i: number) => `--series-${(i % 7) + 1}`;

/** Swatch shows the colour of a line. */
export const Swatch = ({ color }: { color: number }) => (
  <i class="swatch" style={{ background: `var(${colorName(color)})` }} />
);

// The space around the lines, in pixels.
const [top, right, bottom, left] = [10, 16, 24, 58];

/** alone returns the values without neighbours, which a line would not show. */
function alone(u: uPlot, series: number): number[] {
  const all = Array.from(u.data[series]);
  const has = (i: number) => typeof all[i] === "number";
  return [...all.keys()].filter((i) => has(i) && !has(i - 1) && !has(i + 1));
}

function options(box: HTMLElement, { unit, lines }: Props): uPlot.Options {
  const style = getComputedStyle(box);
  const color = (name: string) => style.getPropertyValue(name);
  const axis = { stroke: color("--quiet"), font: `11px ${style.fontFamily}`, ticks: { show: false } };
  return {
    width: box.clientWidth,
    height: box.clientHeight,
    padding: [top, right, 0, 0],
    pxAlign: false,
    legend: { show: false },
    cursor: { y: false, drag: { x: false, y: false }, sync: { key: "time" }, points: { size: 7 } },
    scales: { y: { range: (_u, _min, max) => [0, Math.max(unit.least, (max ?? 0) * 1.1)] } },
    axes: [
      {
        ...axis,
        size: bottom,
        space: 48,
        incrs: [60, 120, 300, 600, 900, 1800, 3600, 7200, 10_800, 21_600, 43_200],
        grid: { show: false },
        values: (_u, all) => all.map((s) => minuteOf(s * 1000)),
      },
      {
        ...axis,
        size: left,
        space: 22,
        grid: { stroke: color("--line"), width: 1 },
        values: (_u, all) => all.map(unit.tick),
      },
    ],
    series: [
      {},
      ...lines.map((line) => {
        const stroke = color(colorName(line.color));
        return {
          stroke,
          fill: `${stroke}10`,
          width: 1.5,
          points: { show: false, filter: alone, size: 4, fill: stroke },
        };
      }),
    ],
  };
}

export function Chart(props: Props) {
  const { Plot, title, unit, times, lines, marks } = props;
  const box = useRef<HTMLDivElement>(null);
  const plot = useRef<uPlot | null>(null);
  const [pointed, setPointed] = useState<number | null>(null);
  const data: uPlot.AlignedData = [times, ...lines.map((line) => line.values)];
  useLayoutEffect(() => {
    const element = box.current;
    if (!element) return;
    const hooks = { setCursor: [(u: uPlot) => setPointed(u.cursor.idx ?? null)] };
    const u = new Plot({ ...options(element, props), hooks }, data, element);
    const resized = new ResizeObserver(() => u.setSize({ width: element.clientWidth, height: element.clientHeight }));
    resized.observe(element);
    plot.current = u;
    return () => {
      resized.disconnect();
      u.destroy();
    };
  }, [dark.value, lang.value, lines.map((line) => line.color).join()]);
  useLayoutEffect(() => plot.current?.setData(data), [lines]);

  const last = times.length - 1;
  const at = Math.min(last, pointed ?? last);
  const length = times[last] - times[0];
  const place = (time: number) => (100 * (time - times[0])) / length;
  const reach = Math.max(length / last, length / 60); // nobody hits one pixel
  const near = marks.filter((m) => m.from - reach < times[at] && times[at] < m.to + reach).map((m) => m.text);
  const texts = lines.map((line) => {
    const value = pointed === null ? line.now : line.values[at];
    return value === null ? "–" : unit.text(value);
  });
  const values = () =>
    lines.map((line, i) => (
      <span key={line.color}>
        <Swatch color={line.color} /> {line.name} <b>{texts[i]}</b>
      </span>
    ));
  const time = clock(times[at] * 1000);
  const key = (e: KeyboardEvent) => {
    const to = { ArrowLeft: at - 1, ArrowRight: at + 1, Home: 0, End: last }[e.key];
    if (to === undefined) return;
    e.preventDefault();
    plot.current?.setCursor({ left: plot.current.valToPos(times[to] ?? times[at], "x"), top: 0 });
  };
  const x = place(times[at]);
  return (
    <figure class="chart" aria-label={title}>
      <figcaption>{title}</figcaption>
      <div
        class="plot"
        role="slider"
        tabIndex={0}
        aria-label={title}
        aria-valuemin={0}
        aria-valuemax={last}
        aria-valuenow={at}
        aria-valuetext={[time, ...lines.map((line, i) => `${line.name} ${texts[i]}`), ...near].join(", ")}
        onKeyDown={key}
        onBlur={() => plot.current?.setCursor({ left: -10, top: -10 })}
      >
        <div class="drawing" ref={box} />
        <div class="over" style={{ inset: `${top}px ${right}px ${bottom}px ${left}px` }}>
          {marks.map((m) => (
            <i
              key={`${m.from} ${m.text}`}
              class={`period ${m.kind}`}
              style={{ left: `${place(m.from)}%`, width: `${place(m.to) - place(m.from)}%` }}
            />
          ))}
          {pointed !== null && (
            <div class="tip" style={x < 40 ? { left: `${x}%` } : { right: `${100 - x}%` }}>
              <time>{time}</time>
              {values()}
              {[...new Set(near)].map((text) => (
                <p key={text}>{text}</p>
              ))}
            </div>
          )}
        </div>
      </div>
      <p class="legend">{values()}</p>
    </figure>
  );
}
