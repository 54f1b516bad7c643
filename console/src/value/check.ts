// Finds the first error of syntax in a value. The browser loads a parser when a value of its format is edited.
import type { Format } from "./formats.ts";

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

/** YAML allows neither these control characters, nor the two that are no characters. */
const notInYAML = /[\0-\x08\x0b\x0c\x0e-\x1f\x7f-\x84\x86-\x9f\ufffe\uffff]/;

const tokensAtOnce = 20_000;

/** documentsOf lets the page draw in between. Its security policy allows no worker. */
async function documentsOf(text: string) {
  const { Composer, Lexer, Parser } = await import("yaml");
  const parser = new Parser();
  const parts = [];
  let tokens = 0;
  const pause = () => tokens >= tokensAtOnce && new Promise((go) => setTimeout(go));
  for (const token of new Lexer().lex(text)) {
    parts.push(...parser.next(token));
    if (++tokens % tokensAtOnce === 0) await pause();
  }
  parts.push(...parser.end());
  await pause();
  // The library's own checks of keys and aliases take time with the square of their number.
  const documents = [...new Composer({ uniqueKeys: false, intAsBigInt: true }).compose(parts)];
  await pause();
  return documents;
}

const yaml: Checker = async (marked) => {
  const { visit, isAlias, isMap, isScalar } = await import("yaml");
  const text = withoutMark(marked);
  const documents = await documentsOf(text);
  let first = { at: text.search(notInYAML), message: "A control character" };
  const found = (at: number, message: string) => {
    if (first.at < 0 || at < first.at) first = { at, message };
  };
  for (const document of documents) {
    for (const error of document.errors) found(error.pos[0], error.message);
    const unclosed = new Set(document.errors.filter((e) => /closing .quote/.test(e.message)).map((e) => e.pos[0]));
    const anchors = new Set<string>();
    visit(document, {
      Node(_, node) {
        const [from, to] = node.range ?? [0, 0];
        if (node.anchor) anchors.add(node.anchor);
        if (isAlias(node) && !anchors.has(node.source)) found(from, `No anchor &${node.source}`);
        // The parser reports a quote where it gives up the search for its end.
        if (isScalar(node) && unclosed.has(to)) found(from, "Missing closing quote");
        if (!isMap(node)) return;
        const keys = new Set<unknown>();
        for (const key of node.items.map((pair) => pair.key).filter(isScalar)) {
          if (keys.has(key.value)) found(key.range?.[0] ?? from, "Map keys must be unique");
          keys.add(key.value);
        }
      },
    });
  }
  // The parser notices an open bracket only after the last line.
  return first.at < 0 ? undefined : { line: lineAt(text.trimEnd(), first.at), message: first.message };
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
  const { parseXml } = await import("./xmlparser.ts");
  try {
    parseXml(text, { ignoreUndefinedEntities: text.includes("<!DOCTYPE") }); // the parser reads no DTD
    return undefined;
  } catch (error) {
    return problemOf(error);
  }
};

// INI has no standard, so any check would refuse files that some program reads.
const checkers: Partial<Record<Format, Checker>> = { json, yaml, toml, xml };

export const isChecked = (format: Format): boolean => format in checkers;

/** check fails if the browser cannot load the parser. */
export const check = async (text: string, format: Format): Promise<Problem | undefined> => checkers[format]?.(text);
