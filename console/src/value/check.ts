// Finds the first error of syntax in a value. The browser loads a parser when a value of its format is edited.
import { type Format, isJSON } from "./formats.ts";

export interface Problem {
  line: number; // from 1
  message: string; // of the parser, in English
}

type Checker = (text: string) => Promise<Problem | undefined>;

const lineAt = (text: string, offset: number) => text.slice(0, offset).split("\n").length;

/** problemOf takes the error of a parser that throws. Its further lines only repeat the text. */
function problemOf(error: unknown): Problem {
  const { line, message } = error as Error & { line?: number };
  if (line === undefined) throw error; // the parser has failed, and the text may be valid
  return { line, message: message.split("\n")[0].replace(/ \(line \d+, column \d+\)$|^Invalid TOML document: /, "") };
}

const json: Checker = async (text) => {
  if (isJSON(text)) return undefined;
  // Browsers do not agree on whether the error of JSON.parse has a position.
  const { parser } = await import("@lezer/json");
  const node = parser.parse(text).cursor();
  while (node.next()) {
    if (node.type.isError) return { line: lineAt(text, node.from), message: "" };
  }
  return { line: lineAt(text, text.length), message: "" };
};

const yaml: Checker = async (text) => {
  const { parseAllDocuments, visit } = await import("yaml");
  for (const document of parseAllDocuments(text, { prettyErrors: false })) {
    const [error] = document.errors;
    // The parser notices an open bracket only after the last line.
    if (error) return { line: lineAt(text.trimEnd(), error.pos[0]), message: error.message };
    let problem: Problem | undefined;
    visit(document, {
      Alias(_, alias) {
        if (alias.resolve(document)) return undefined;
        problem = { line: lineAt(text, alias.range?.[0] ?? 0), message: `No anchor &${alias.source}` };
        return visit.BREAK;
      },
    });
    if (problem) return problem;
  }
  return undefined;
};

const toml: Checker = async (text) => {
  const { parse } = await import("smol-toml");
  try {
    parse(text, { integersAsBigInt: "asNeeded" });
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
