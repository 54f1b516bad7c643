// Figures as people read them, in the language of the page.
import { lang } from "./prefs.ts";

const locales: Record<string, string> = { en: "en-GB", zh: "zh-CN" };

// Formats are slow to make, and a table needs hundreds of them.
const made = new Map<string, Intl.NumberFormat | Intl.DateTimeFormat>();
function format<T extends Intl.NumberFormat | Intl.DateTimeFormat>(name: string, make: (locale: string) => T): T {
  const id = `${lang.value} ${name}`;
  if (!made.has(id)) made.set(id, make(locales[lang.value] ?? "en-GB"));
  return made.get(id) as T;
}

const decimals = (digits: number) =>
  format(`decimals ${digits}`, (l) => new Intl.NumberFormat(l, { maximumFractionDigits: digits }));

export const count = (n: number): string => decimals(0).format(n);

/** rate keeps three digits of small numbers: 0.25, 3.4, 310. */
export function rate(n: number): string {
  const digits = n >= 10 || n === 0 ? 0 : n >= 1 ? 1 : 2;
  return decimals(digits).format(n);
}

const units = ["B", "kB", "MB", "GB", "TB"];

export function size(bytes: number): string {
  let n = Math.abs(bytes);
  let unit = 0;
  for (; n >= 999.5 && unit < units.length - 1; unit++) n /= 1000;
  const digits = unit > 0 && n < 9.95 ? 1 : 0;
  return `${bytes < 0 ? "−" : ""}${n.toFixed(digits)} ${units[unit]}`;
}

export const growth = (bytes: number): string => (bytes > 0 ? `+${size(bytes)}` : bytes < 0 ? size(bytes) : "0");

/** seconds formats a short time: 2.1 ms, 48 ms, 1.2 s. */
export function seconds(s: number): string {
  if (s < 0.001) return `${(s * 1000).toFixed(2)} ms`;
  if (s < 0.01) return `${(s * 1000).toFixed(1)} ms`;
  return s < 1 ? `${(s * 1000).toFixed(0)} ms` : `${s.toFixed(1)} s`;
}

/** sizeTick and timeTick write the round numbers of an axis exactly: 1.25 MB, 12.5 ms. */
export function sizeTick(bytes: number): string {
  const unit = Math.min(units.length - 1, Math.floor(Math.log10(Math.max(1, bytes)) / 3));
  return `${decimals(2).format(bytes / 1000 ** unit)} ${units[unit]}`;
}

export const timeTick = (s: number): string =>
  s < 1 ? `${decimals(2).format(s * 1000)} ms` : `${decimals(2).format(s)} s`;

export const minuteOf = (ms: number): string =>
  format("minute", (l) => new Intl.DateTimeFormat(l, { timeStyle: "short", hourCycle: "h23" })).format(ms);

/** span formats a time between two moments in one unit: 41 s, 1.5 h, 12 d. */
export function span(s: number): string {
  if (s < 120) return `${Math.round(s)} s`;
  if (s < 3600) return `${Math.round(s / 60)} min`;
  const [n, unit] = s < 172800 ? [s / 3600, "h"] : [s / 86400, "d"];
  return `${decimals(n < 10 ? 1 : 0).format(n)} ${unit}`;
}

/** clock is the time of a moment, with its date if that is not today. */
export function clock(ms: number, now = Date.now()): string {
  const time = format("time", (l) => new Intl.DateTimeFormat(l, { timeStyle: "medium", hour12: false })).format(ms);
  if (new Date(ms).toDateString() === new Date(now).toDateString()) return time;
  const day = { year: "numeric", month: "2-digit", day: "2-digit" } as const;
  return `${format("date", (l) => new Intl.DateTimeFormat(l, day)).format(ms)} ${time}`;
}

export const utc = (ms: number): string => new Date(ms).toISOString().replace("T", " ").replace("Z", " UTC");

export const percentOf = (part: number, whole: number): number => (whole > 0 ? (100 * part) / whole : 0);
