// The texts of these pages in the language that the user has chosen.
import { reveal } from "../bytes.ts";
import { lang } from "../prefs.ts";
import { inChinese } from "./causes.ts";
import { en } from "./en.ts";
import { zh } from "./zh.ts";

export const pt: typeof en = new Proxy(en, {
  get: (_, name) => (lang.value === "zh" ? zh : en)[name as keyof typeof en],
});

/** wordFor translates a code. It may come from a later release, or from a key that a user has written. */
export const wordFor = (code: string, words: Record<string, string>): string | undefined =>
  Object.hasOwn(words, code) ? words[code] : undefined;

export const causeOf = (cause: string): string => reveal(lang.value === "zh" ? inChinese(cause) : cause);

/** whyOf prefers the cause, which has the details. One without a translation follows the words for its reason. */
export function whyOf({ reason = "", cause = "" }: { reason?: string; cause?: string }): string {
  const general = wordFor(reason, pt.reasons);
  if (!cause) return general ?? "";
  const isForeign = lang.value === "zh" && inChinese(cause) === cause;
  return general && isForeign ? `${general}：${reveal(cause)}` : causeOf(cause);
}
