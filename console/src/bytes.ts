// Keys and values are bytes, not text. Here they are "binary strings": each character is one byte. So they
// compare as the server compares them, and the browser's own atob and btoa translate them.
export type Bytes = string;

export const fromBase64 = (s: string | undefined): Bytes => atob(s ?? "");
export const toBase64 = (b: Bytes): string => btoa(b);

export function fromText(text: string): Bytes {
  return fromArray(new TextEncoder().encode(text));
}

export function fromArray(array: Uint8Array): Bytes {
  let out = "";
  for (let i = 0; i < array.length; i += 8192) out += String.fromCharCode(...array.subarray(i, i + 8192));
  return out;
}

export function toArray(b: Bytes): Uint8Array<ArrayBuffer> {
  const out = new Uint8Array(b.length);
  for (let i = 0; i < b.length; i++) out[i] = b.charCodeAt(i);
  return out;
}

/** toText returns the text of valid UTF-8, or undefined for other bytes. */
export function toText(b: Bytes): string | undefined {
  try {
    return new TextDecoder("utf-8", { fatal: true, ignoreBOM: true }).decode(toArray(b));
  } catch {
    return undefined;
  }
}

// Characters that a reader cannot see, or that change the order of others.
const hidden =
  /[\u0000-\u001f\u007f-\u009f\u00ad\u061c\u180e\u200b-\u200f\u2028-\u202e\u2060-\u206f\ufeff\ufff9-\ufffb]/;

/** reveal writes hidden characters as \x1b or \u202e. Line ends and tabs stay if keep has them. */
export function reveal(text: string, keep = ""): string {
  let out = "";
  for (const c of text) {
    if (keep.includes(c) || !hidden.test(c)) out += c;
    else out += escaped(c.codePointAt(0)!);
  }
  return out;
}

// \x stands for one byte. A character from U+0080 on has several bytes, so it needs \u.
const escaped = (n: number) => (n < 0x80 ? escapedByte(n) : `\\u${hex(n, 4)}`);
const escapedByte = (n: number) => `\\x${hex(n, 2)}`;
const hex = (n: number, width: number) => n.toString(16).padStart(width, "0");

/** show returns bytes as a person can read and type them. typed is its inverse. */
export function show(b: Bytes): string {
  // A page drops spaces at the ends, and joins several into one. Other kinds of spaces look like the plain one.
  return showCharacters(b).replace(/^ | $|(?<= ) |[^\S ]/g, (c) => escaped(c.charCodeAt(0)));
}

function showCharacters(b: Bytes): string {
  if (/^[\x20-\x5b\x5d-\x7e]*$/.test(b)) return b;
  const readable = (text: string) => reveal(text.replaceAll("\\", "\\\\"));
  const whole = toText(b);
  if (whole !== undefined) return readable(whole);
  let out = "";
  for (let i = 0; i < b.length;) {
    const n = lengthAt(b, i);
    const text = n > 0 ? toText(b.slice(i, i + n)) : undefined;
    out += text === undefined ? escapedByte(b.charCodeAt(i)) : readable(text);
    i += text === undefined ? 1 : n;
  }
  return out;
}

function lengthAt(b: Bytes, i: number): number {
  const c = b.charCodeAt(i);
  if (c < 0x80) return 1;
  return c >= 0xf0 ? 4 : c >= 0xe0 ? 3 : c >= 0xc0 ? 2 : 0;
}

/** typed reads what a person types: \x1b, \u202e and \\ stand for one character each. */
export function typed(text: string): Bytes {
  let out = "";
  for (const m of text.matchAll(/\\x([0-9a-fA-F]{2})|\\u([0-9a-fA-F]{4})|\\\\|[^\\]+|\\/g)) {
    if (m[1] && parseInt(m[1], 16) < 256) out += String.fromCharCode(parseInt(m[1], 16));
    else if (m[2]) out += fromText(String.fromCharCode(parseInt(m[2], 16)));
    else out += m[0] === "\\\\" ? "\\" : fromText(m[0]);
  }
  return out;
}

/** asName returns bytes for a field that takes only text, such as the name of a user or of a v2 key. */
export const asName = (b: Bytes): string => toText(b) ?? show(b);

/** prefixEnd returns the end of the range of all keys that begin with a prefix; "\0" means "no end". */
export function prefixEnd(prefix: Bytes): Bytes {
  for (let i = prefix.length - 1; i >= 0; i--) {
    const c = prefix.charCodeAt(i);
    if (c < 255) return prefix.slice(0, i) + String.fromCharCode(c + 1);
  }
  return "\0";
}

/** range returns a prefix as the fields of a request. The empty prefix stands for all keys. */
export const range = (prefix: Bytes) => ({ key: toBase64(prefix || "\0"), range_end: toBase64(prefixEnd(prefix)) });

/** percent writes bytes into the address of a view. Letters, digits and -_.~/ stay. */
export function percent(b: Bytes): string {
  return b.replace(/[^A-Za-z0-9\-_.~/]/g, (c) => `%${hex(c.charCodeAt(0), 2).toUpperCase()}`);
}

export function unpercent(text: string): Bytes {
  return text.replace(/%([0-9a-fA-F]{2})|[^%]+|%/g, (m, h) => (h ? String.fromCharCode(parseInt(h, 16)) : fromText(m)));
}

/** shellQuote quotes a word for sh and bash. Bytes that are no plain text use the form $'...'. */
export function shellQuote(b: Bytes): string {
  if (/^[A-Za-z0-9\-_./:@%+=,]+$/.test(b)) return b;
  if (/^[\x20-\x7e]*$/.test(b)) return `'${b.replaceAll("'", `'\\''`)}'`;
  return `$'${b.replace(/[^\x20-\x7e]|['\\]/g, (c) => `\\x${hex(c.charCodeAt(0), 2)}`)}'`;
}
