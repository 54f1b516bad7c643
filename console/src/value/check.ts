// Finds the first error of syntax in a value. The browser loads a parser when a value of its format is edited.
import type { CheckedFormat, Format } from "./formats.ts";

export interface Problem {
  line: number; // from 1
  message: string; // of the parser, in English
}

type Checker = (text: string) => Promise<Problem | undefined>;

const byteOrderMark = "\ufeff";
const withoutMark = (text: string) => (text.startsWith(byteOrderMark) ? text.slice(1) : text);

const lineAt = (text: string, offset: number) => text.slice(0, offset).split("\n").length;

/** problemOf takes the error of a parser that throws. Its further lines only repeat the text. */
function problemOf(error: unknown): Problem {
  const { line, message } = error as Error & { line?: number };
  if (line === undefined) throw error; // the parser has failed, and the text may be valid
  return { line, message: message.split("\n")[0].replace(/ \(line \d+, column \d+\)$|^Invalid TOML document: /, "") };
}

const json: Checker = async (text) => {
  if (text.startsWith(byteOrderMark)) return { line: 1, message: "A byte order mark, which most parsers refuse" };
  let message: string;
  try {
    JSON.parse(text);
    return undefined;
  } catch (error) {
    // The place and the excerpt differ between browsers.
    message = (error as Error).message.replace(
      /^JSON.?parse( error)?: |( in JSON)? at (position|line) .*|, (\.\.\.)?".*/gis,
      "",
    );
  }
  message = message.replace("\n", "\\n");
  const { parser } = await import("@lezer/json");
  // A strict parser ends at the first error. To recover from each one takes long.
  try {
    parser.configure({ strict: true }).parse(text);
  } catch (error) {
    const [, offset] = /at (\d+)/.exec((error as Error).message) ?? [];
    if (offset) return { line: lineAt(text.trimEnd(), Number(offset)), message };
  }
  return { line: lineAt(text.trimEnd(), text.length), message };
};

const yaml: Checker = async (marked) => {
  const { firstError } = await import("./yamlcheck.ts");
  const text = withoutMark(marked);
  const first = await firstError(text);
  // The parser notices an open bracket only after the last line.
  return first && { line: lineAt(text.trimEnd(), first.at), message: first.message };
};

/** withoutBadDays gives each day that its month lacks a number that the parser refuses. It takes February 30 for March 2. */
const withoutBadDays = (text: string) =>
  text.replace(/\b(\d{4}-\d\d)-(29|3[01])/g, (date, month, day) =>
    new Date(date).getUTCDate() === Number(day) ? date : `${month}-${Number(day) + 60}`,
  );

const toml: Checker = async (text) => {
  const { parse } = await import("smol-toml");
  try {
    parse(withoutBadDays(withoutMark(text)), { integersAsBigInt: "asNeeded" });
    return undefined;
  } catch (error) {
    return problemOf(error);
  }
};

// The page's security policy forbids the browser's own DOMParser.
const xml: Checker = async (text) => {
  const { parseXml } = await import("@rgrove/parse-xml");
  try {
    parseXml(text, { ignoreUndefinedEntities: text.includes("<!DOCTYPE") }); // the parser reads no DTD
    return undefined;
  } catch (error) {
    return problemOf(error);
  }
};

const checkers: Partial<Record<Format, Checker>> = { json, yaml, toml, xml } satisfies Record<CheckedFormat, Checker>;

/** check fails if the browser cannot load the parser. */
export const check = async (text: string, format: Format): Promise<Problem | undefined> => checkers[format]?.(text);
