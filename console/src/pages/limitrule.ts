// A limit as the member keeps it, and what a form makes of it.
import { type Bytes, typed } from "../bytes.ts";
import { typedCount, typedSize } from "../figures.ts";

export interface Target {
  kind: "user" | "prefix";
  name?: string; // base64. The empty prefix stands for all keys
}

export interface Rule extends Target {
  writesPerSecond?: number;
  readsPerSecond?: number;
  writeBurst?: number;
  readBurst?: number;
  maxKeys?: number;
  maxBytes?: number;
  keys?: number; // present numbers, for prefixes
  bytes?: number;
}

const rates = ["writesPerSecond", "readsPerSecond"] as const;
const figures = [...rates, "maxKeys", "maxBytes"] as const;
export type Figure = (typeof figures)[number];

export const figuresOf = (target: Target): readonly Figure[] => (target.kind === "user" ? rates : figures);

export const ruleOf = (rules: Rule[], target: Target): Rule | undefined =>
  rules.find((r) => r.kind === target.kind && (r.name ?? "") === (target.name ?? ""));

/** prefixOf takes app/* for app/, as the page Access does. \x2a is a star of the name. */
export const prefixOf = (text: string): Bytes => typed(text.replace(/\*$/, ""));

/** changedRule has the figures that the user has typed, and the others of the old rule. An empty field lifts a limit. */
export function changedRule(target: Target, old: Rule | undefined, typed: Partial<Record<Figure, string>>): Rule {
  const next: Rule = { kind: target.kind, name: target.name };
  for (const f of figuresOf(target)) {
    const text = typed[f];
    const read = f === "maxBytes" ? typedSize : typedCount;
    next[f] = text === undefined ? old?.[f] : read(text);
  }
  for (const [rate, burst] of [
    ["writesPerSecond", "writeBurst"],
    ["readsPerSecond", "readBurst"],
  ] as const) {
    // A burst that equals its rate is the member's default, which follows the rate.
    if (next[rate] && old?.[burst] !== old?.[rate]) next[burst] = old?.[burst];
  }
  return next;
}
