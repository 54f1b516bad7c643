// A value is shown as what it is. Another choice changes the view, never the bytes.
import { type Bytes, toText } from "../bytes.ts";

export type Format = "kubernetes" | "json" | "yaml" | "toml" | "xml" | "ini" | "text" | "hex";
export const formats: Format[] = ["json", "yaml", "toml", "xml", "ini", "text", "hex"];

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

/** detect trusts the ending of a key more than its value, which may be broken or empty. */
export function detect(value: Bytes, key: Bytes = ""): Format {
  if (isKubernetes(value)) return "kubernetes";
  const text = toText(value);
  if (text === undefined || /[\0-\x08\x0e-\x1a]/.test(text)) return "hex";
  const named = endings.find(([ending]) => ending.test(key));
  if (named) return named[1];
  if (/^\s*[[{]/.test(text) && isJSON(text)) return "json";
  if (/^\s*<[?!a-z_]/i.test(text) && text.trimEnd().endsWith(">")) return "xml";
  const sections = sectionFormat(text);
  if (sections) return sections;
  return /^(---|[\w.-]+:( |$))/m.test(text) && /^(---\s|\s*#|[\w."'/-]+:(\s|$))/.test(text) ? "yaml" : "text";
}

const section = /^(\s*)(\[\[?[\w "'.:-]+\]\]?)(?=\s*([#;].*)?$)/;
const assignment = /^(\s*)([\w"'.-]+)(\s*=)(?!=)/;
const tomlValue = /^\s*(["'[{]|(true|false|[+-]?\d[\d_]*(\.\d+)?|\d{4}-\d\d-\d\d\S*)\s*(#.*)?$)/;

/** sectionFormat tells TOML from INI by the values: TOML has no text without quotes. */
function sectionFormat(text: string): Format | undefined {
  const lines = text.split(/\r?\n/).filter((line) => !/^\s*([#;]|$)/.test(line));
  const values = lines.filter((line) => assignment.test(line)).map((line) => line.replace(assignment, ""));
  if (!values.some(Boolean) || !(section.test(lines[0]) || assignment.test(lines[0]))) return undefined;
  const typical = /\s=\s|=["[]/.test(text) && !/^;/m.test(text);
  return typical && values.every((value) => tomlValue.test(value)) ? "toml" : "ini";
}

export function isJSON(text: string): boolean {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}

/** tidy puts each element of a JSON text on a line of its own. Numbers and strings stay as they are written. */
export function tidy(json: string): string {
  let out = "";
  let depth = 0;
  const line = () => `\n${"  ".repeat(depth)}`;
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

const jsonParts = /("(?:[^"\\]|\\.)*")(\s*:)?|(-?\d[\d.eE+-]*)|\b(true|false|null)\b/g;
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
