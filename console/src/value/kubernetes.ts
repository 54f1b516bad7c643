// Kubernetes stores most objects as protobuf behind the bytes "k8s\0". This reads what every object has: its kind and
// its names. The fields of each kind need its definition; kubectl has them all.
import { type Bytes, toText } from "../bytes.ts";
import { cborAsJSON, unframe } from "./expand.ts";

interface Field {
  number: number;
  value: Bytes | number;
  varint?: Bytes; // the bytes of a number, which may be too large for the type number
}

/** fields reads the fields of a protobuf message, or returns undefined for other bytes. */
export function fields(message: Bytes): Field[] | undefined {
  let at = 0;
  const varint = (): number => {
    let n = 0;
    for (let factor = 1; ; factor *= 128) {
      const c = message.charCodeAt(at++); // NaN behind the end
      if (Number.isNaN(c) || factor > 2 ** 63) return Number.NaN;
      n += (c & 127) * factor;
      if (c < 128) return n;
    }
  };
  const out: Field[] = [];
  while (at < message.length) {
    const tag = varint();
    const number = Math.floor(tag / 8);
    const kind = tag % 8;
    if (Number.isNaN(tag) || number === 0) return undefined;
    if (kind === 0) {
      const start = at;
      out.push({ number, value: varint(), varint: message.slice(start, at) });
    } else {
      const length = kind === 2 ? varint() : kind === 1 ? 8 : kind === 5 ? 4 : Number.NaN;
      if (Number.isNaN(length) || at + length > message.length) return undefined;
      out.push({ number, value: message.slice(at, at + length) });
      at += length;
    }
  }
  return out;
}

export const bytesOf = (of: Field[] | undefined, number: number): Bytes =>
  String(of?.find((f) => f.number === number && typeof f.value === "string")?.value ?? "");
const textOf = (of: Field[] | undefined, number: number) => toText(bytesOf(of, number)) ?? "";

export interface KubernetesObject {
  apiVersion: string;
  kind: string;
  metadata: [name: string, value: string | [string, string][]][];
  raw: Bytes; // the whole object, without its frame
}

/** kubernetes returns the head of an object of Kubernetes, or undefined for other values. */
export function kubernetes(stored: Bytes): KubernetesObject | undefined {
  const value = unframe(stored);
  if (!value?.startsWith("k8s\0")) return undefined;
  const frame = fields(value.slice(4));
  const type = fields(bytesOf(frame, 1));
  const raw = bytesOf(frame, 2);
  if (textOf(type, 2) === "") return undefined;
  // The first field of every kind is its ObjectMeta.
  const meta = fields(bytesOf(fields(raw), 1));
  const map = (number: number): [string, string][] =>
    (meta ?? [])
      .filter((f) => f.number === number)
      .map((f) => {
        const entry = fields(String(f.value));
        return [textOf(entry, 1), textOf(entry, 2)];
      });
  const created = Number(fields(bytesOf(meta, 8))?.[0]?.value ?? 0);
  const metadata: KubernetesObject["metadata"] = [
    ["name", textOf(meta, 1)],
    ["namespace", textOf(meta, 3)],
    ["uid", textOf(meta, 5)],
    ["creationTimestamp", created > 0 ? new Date(created * 1000).toISOString().replace(".000", "") : ""],
    ["labels", map(11)],
    ["annotations", map(12)],
  ];
  return {
    apiVersion: textOf(type, 1),
    kind: textOf(type, 2),
    metadata: metadata.filter(([, v]) => v.length > 0),
    raw,
  };
}

/** kubernetesJSON returns the text of an object in CBOR or in compressed JSON, or undefined for other values. */
export function kubernetesJSON(stored: Bytes): string | undefined {
  const value = unframe(stored) ?? "";
  return value !== stored && value.startsWith("{") ? toText(value) : cborAsJSON(value);
}

/** strings finds the texts of a message and of those inside it, in their order. */
export function strings(message: Bytes, depth = 0): string[] {
  const out: string[] = [];
  for (const f of fields(message) ?? []) {
    if (typeof f.value !== "string" || f.value === "") continue;
    const inner = depth < 12 ? fields(f.value) : undefined;
    const below = inner ? strings(f.value, depth + 1) : [];
    const text = toText(f.value);
    if (below.length > 0) out.push(...below.map((line) => `  ${line}`));
    else if (text !== undefined && !/[\0-\x08\x0b-\x1f]/.test(text)) out.push(`- ${JSON.stringify(text)}`);
  }
  return out;
}

/** kubernetesText shows the object in the form of YAML. */
export function kubernetesText(o: KubernetesObject): string {
  const quoted = (s: string) => (/^[\w./-]+$/.test(s) ? s : JSON.stringify(s));
  const lines = [`apiVersion: ${o.apiVersion}`, `kind: ${o.kind}`, "metadata:"];
  for (const [name, value] of o.metadata) {
    if (typeof value === "string") lines.push(`  ${name}: ${quoted(value)}`);
    else lines.push(`  ${name}:`, ...value.map(([k, v]) => `    ${quoted(k)}: ${quoted(v)}`));
  }
  const rest = (fields(o.raw) ?? []).slice(1).flatMap((f) => (typeof f.value === "string" ? strings(f.value) : []));
  if (rest.length > 0) lines.push("# The texts of the other fields. kubectl shows their names.", ...rest);
  return lines.join("\n");
}
