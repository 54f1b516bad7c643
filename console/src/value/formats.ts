// A value is shown as what it is. Another choice changes the view, never the bytes.
import { type Bytes, toText } from "../bytes.ts";

export type Format = "kubernetes" | "json" | "yaml" | "toml" | "xml" | "ini" | "text" | "hex";
export const formats: Format[] = ["json", "yaml", "toml", "xml", "ini", "text", "hex"];

// INI has no standard, so any check would refuse files that some program reads.
const checked = ["json", "yaml", "toml", "xml"] as const;
export type CheckedFormat = (typeof checked)[number];
export const isChecked = (format: Format): boolean => checked.some((f) => f === format);

/** isKubernetes knows protobuf, CBOR, compressed and encrypted values by their first bytes. The member decodes them. */
export const isKubernetes = (value: Bytes): boolean =>
  ["k8s\0", "\0k8s", "k8s:enc:"].some((magic) => value.startsWith(magic)) ||
  (value.startsWith("\xd9\xd9\xf7") && value.includes("apiVersion"));

const endings: [RegExp, Format][] = [
  [/\.json$/i, "json"],
  [/\.ya?ml$/i, "yaml"],
  [/\.toml$/i, "toml"],
  [/\.xml$/i, "xml"],
  [/\.(ini|properties)$/i, "ini"],
];

/** detect returns the format in which a stored value is shown. */
export function detect(value: Bytes, key: Bytes = ""): Format {
  if (isKubernetes(value)) return "kubernetes";
  const text = toText(value);
  return text === undefined || /[\0-\x08\x0e-\x1a]/.test(text) ? "hex" : formatOfText(text, key);
}

const jsonObject = /^\{\s*(["'}]|\/[/*]|\w+\s*:|$)/;
const jsonList = /^\[[\s[]*([{"'\]]|$|(-?\d[\d.]*([eE][+-]?\d+)?|true|false|null)\s*(,|[\s\]]*$|\]\s*[,\]]))/;
const xmlTag = /^<([?!]|[a-z_][\w:.-]*([\s>/]|$))/i;
const htmlTag = /^<(!doctype html|html|head|body|div|span|script|style|img|br|p|h[1-6])[\s>/]/i;
const yamlLine = /^(---|(- )?[\p{L}\w.-]+:( |$))/mu;
const yamlBegin = /^(---\s|#|(- )?[\p{L}\w."'/-]+:(\s|$))/u;
const guessFrom = 64 << 10; // characters

/**
 * formatOfText trusts the ending of a key more than its value. Otherwise it goes by how the text begins, and never
 * by its validity: the check of the format could then not fail.
 */
export function formatOfText(whole: string, key: Bytes): Format {
  const named = endings.find(([ending]) => ending.test(key));
  if (named) return named[1];
  const text = whole.trimStart().slice(0, guessFrom); // also without a byte order mark
  const sections = sectionFormat(text);
  if (sections) return sections;
  if (jsonObject.test(text) || jsonList.test(text)) return "json";
  if (htmlTag.test(text)) return "text"; // valid HTML need not be valid XML
  if (xmlTag.test(text)) return "xml";
  return yamlLine.test(text) && yamlBegin.test(text) ? "yaml" : "text";
}

/** formatOfChange returns the format in which a new value is checked. The readers of a key expect that of the old one. */
export function formatOfChange(key: Bytes, old: Bytes, chosen?: Format): (text: string) => Format {
  // A choice corrects a guess. The ending of a key is none.
  if (chosen && !endings.some(([ending]) => ending.test(key)))
    return () => (chosen === "hex" || chosen === "kubernetes" ? "text" : chosen);
  const had = detect(old, key);
  return (text) => (had === "text" || had === "hex" || had === "kubernetes" ? formatOfText(text, key) : had);
}

const section = /^(\s*)(\[\[?[\w "'.:-]+\]\]?)(?=\s*([#;].*)?$)/;
const assignment = /^(\s*)([\w"'.-]+)(\s*=)(?!=)/;
const tomlValue = /^\s*(["'[{]|\d{4}-\d\d-\d\d)/;
const valueOfBoth = /^\s*(true|false|[+-]?\d[\d_]*(\.\d+)?)\s*(#.*)?$/;
const option = /^[a-z]+([-_][a-z]+)*\s*$/; // of my.cnf

/** sectionFormat tells TOML from INI by most of the lines: TOML has no text without quotes, but a broken one may. */
function sectionFormat(text: string): Format | undefined {
  const lines = text.split(/\r?\n/).filter((line) => !/^\s*([#;]|$)/.test(line));
  const values = lines.filter((line) => assignment.test(line)).map((line) => line.replace(assignment, ""));
  if (!values.some(Boolean) || !(section.test(lines[0]) || assignment.test(lines[0]))) return undefined;
  if (/^;/m.test(text)) return "ini";
  if (/^\[\[|= *"""/m.test(text)) return "toml";
  const ofTOML = values.filter((value) => tomlValue.test(value)).length;
  const bare = values.filter((value) => !valueOfBoth.test(value)).length - ofTOML;
  const ofINI = bare + lines.filter((line) => option.test(line)).length;
  const spaced = / = /.test(text); // files of variables have no spaces, and quotes only where they need them
  if (ofINI === 0) return spaced || ofTOML > 0 ? "toml" : "ini";
  return spaced && ofTOML >= ofINI ? "toml" : "ini";
}

export function isJSON(text: string): boolean {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}

/** compact removes the white space between the elements of a JSON text. */
export const compact = (json: string): string => json.replace(/("(?:[^"\\]|\\.)*")|\s+/g, "$1");

const deepestIndent = 32; // otherwise the text could grow with the square of its size

/** tidy puts each element of a JSON text on a line of its own. Numbers and strings stay as they are written. */
export function tidy(json: string): string {
  let out = "";
  let depth = 0;
  const line = () => `\n${"  ".repeat(Math.min(depth, deepestIndent))}`;
  for (const [part] of json.matchAll(/"(?:[^"\\]|\\.)*"|[[{]\s*[\]}]|[[\]{},:]|[^\s[\]{},:"]+/g)) {
    if (part === "{" || part === "[") {
      depth++;
      out += part + line();
    } else if (part === "}" || part === "]") {
      depth--;
      out += line() + part;
    } else if (part === ",") out += part + line();
    else if (part === ":") out += ": ";
    else out += /^[[{]/.test(part) ? part.replace(/\s/g, "") : part;
  }
  return out;
}

/** hexLines shows 16 bytes a line: the position, the bytes, and those that are plain characters. */
export function hexLines(value: Bytes): string[] {
  const lines = [];
  for (let i = 0; i < value.length; i += 16) {
    const part = value.slice(i, i + 16);
    const bytes = [...part].map((c) => c.charCodeAt(0).toString(16).padStart(2, "0"));
    const left = bytes.slice(0, 8).join(" ");
    const right = bytes.slice(8).join(" ");
    lines.push(
      `${i.toString(16).padStart(6, "0")}  ${`${left}  ${right}`.padEnd(48)}  ${part.replace(/[^\x20-\x7e]/g, ".")}`,
    );
  }
  return lines;
}

/** Piece is a part of a line with the name of its colour. */
export interface Piece {
  text: string;
  kind?: "name" | "string" | "number" | "word" | "comment";
}

const jsonParts = /("(?:[^"\\]|\\.)*"?)(\s*:)?|(-?\d[\d.eE+-]*)|\b(true|false|null)\b/g;
const yamlName = /^(\s*(?:- )*)([\w."'/$-]+)(:)(?=\s|$)/;

const xmlParts = /(<!--.*?(?:-->|$))|(<[/?]?[\w:.-]+|[/?]?>)|("[^"<]*")/g;

function colourXML(line: string): Piece[] {
  const out: Piece[] = [];
  let at = 0;
  for (const m of line.matchAll(xmlParts)) {
    out.push({ text: line.slice(at, m.index) }, { text: m[0], kind: m[1] ? "comment" : m[2] ? "name" : "string" });
    at = m.index + m[0].length;
  }
  return [...out, { text: line.slice(at) }];
}

/** colour divides a line into pieces. */
export function colour(line: string, format: Format): Piece[] {
  if (format === "xml") return colourXML(line);
  const hasSections = format === "toml" || format === "ini";
  if (hasSections && section.test(line)) return [{ text: line, kind: "word" }];
  if (format === "ini" && /^\s*;/.test(line)) return [{ text: line, kind: "comment" }];
  if (format === "yaml" || hasSections) {
    const m = line.match(hasSections ? assignment : yamlName);
    const rest = m ? line.slice(m[0].length) : line;
    const kind = /^\s*#/.test(rest)
      ? "comment"
      : /^\s*-?[\d.]+$/.test(rest)
        ? "number"
        : /^\s*(true|false|null)$/.test(rest)
          ? "word"
          : undefined;
    return [
      ...(m ? [{ text: m[1] }, { text: m[2], kind: "name" as const }, { text: m[3] }] : []),
      { text: rest, kind },
    ];
  }
  if (format !== "json") return [{ text: line }];
  const out: Piece[] = [];
  let at = 0;
  for (const m of line.matchAll(jsonParts)) {
    if (m.index > at) out.push({ text: line.slice(at, m.index) });
    if (m[1]) out.push({ text: m[1], kind: m[2] ? "name" : "string" });
    if (m[2]) out.push({ text: m[2] });
    if (m[3]) out.push({ text: m[3], kind: "number" });
    if (m[4]) out.push({ text: m[4], kind: "word" });
    at = m.index + m[0].length;
  }
  return [...out, { text: line.slice(at) }];
}
