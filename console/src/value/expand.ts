// The API server of Kubernetes may store an object as CBOR, and since 1.38 it may compress any object.
import { decode } from "cborg";
import { Inflate } from "fflate";
import { type Bytes, fromArray, toArray, toBase64 } from "../bytes.ts";

const frameMagic = "\0k8s";
const cborMagic = "\xd9\xd9\xf7";
const frameHeader = 9; // the magic, the algorithm, and a CRC-32C of all other bytes
/** An API server compresses no larger value. */
export const maxExpanded = (1536 - 64) << 10;
const inflatedAtOnce = 1024; // these bytes can give a thousand times as many

export function crc32c(bytes: Bytes): number {
  let sum = ~0;
  for (let i = 0; i < bytes.length; i++) {
    sum ^= bytes.charCodeAt(i);
    for (let bit = 0; bit < 8; bit++) sum = (sum >>> 1) ^ (sum & 1 ? 0x82f63b78 : 0);
  }
  return ~sum >>> 0;
}

/** unframe returns a value without its compression, or undefined if the frame is damaged. */
export function unframe(value: Bytes): Bytes | undefined {
  if (!value.startsWith(frameMagic)) return value;
  const body = value.slice(frameHeader);
  if (value.length < frameHeader) return undefined;
  const sum = new DataView(toArray(value.slice(5, frameHeader)).buffer).getUint32(0, true);
  if (sum !== crc32c(value.slice(0, 5) + body)) return undefined;
  if (value[4] === "\0") return body;
  let size = 0;
  let at = 0;
  do size += (body.charCodeAt(at) & 127) * 128 ** at;
  while (body.charCodeAt(at++) > 127 && at < 4);
  if (value[4] !== "\x01" || size > maxExpanded) return undefined;
  let plain = "";
  const stream = new Inflate((part) => {
    plain += fromArray(part);
  });
  try {
    for (; at < body.length && plain.length <= size; at += inflatedAtOnce) {
      stream.push(toArray(body.slice(at, at + inflatedAtOnce)), at + inflatedAtOnce >= body.length);
    }
  } catch {
    return undefined;
  }
  return plain.length === size ? plain : undefined;
}

/** asJSON writes a decoded item. Kubernetes has its texts, and the names of fields, in byte strings. */
function asJSON(item: unknown): string {
  if (item instanceof Uint8Array) return JSON.stringify(new TextDecoder().decode(item));
  if (item instanceof Map) return `{${[...item].map(([name, v]) => `${asJSON(name)}:${asJSON(v)}`).join(",")}}`;
  if (Array.isArray(item)) return `[${item.map(asJSON).join(",")}]`;
  return typeof item === "bigint" ? String(item) : JSON.stringify(item ?? null);
}

/** cborAsJSON returns the JSON text of a value in CBOR, or undefined for other bytes. */
export function cborAsJSON(value: Bytes): string | undefined {
  if (!value.startsWith(cborMagic)) return undefined;
  const base64 = (content: () => unknown) => toBase64(fromArray(content() as Uint8Array));
  try {
    return asJSON(decode(toArray(value.slice(cborMagic.length)), { useMaps: true, tags: { 22: base64 } }));
  } catch {
    return undefined; // also if it is nested too deeply for the stack
  }
}
