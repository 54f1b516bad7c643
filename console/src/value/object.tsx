// Objects of Kubernetes as YAML. The member has the decoder of `cairn kube`.
import type { ComponentChildren } from "preact";
import { call } from "../api.ts";
import { type Bytes, reveal, toBase64 } from "../bytes.ts";
import { useLoad } from "../load.ts";
import { Load } from "../parts/small.tsx";
import { t } from "../texts/texts.ts";
import { Compare } from "./compare.tsx";

/** Versions has two values of a key. An empty one stands for a missing object. */
interface Versions {
  before: Bytes;
  after: Bytes;
}

interface Texts {
  before: string;
  after: string;
  diff?: string[];
  too_large?: boolean;
}

export function Decoded({ before, after, children }: Versions & { children: (texts: Texts) => ComponentChildren }) {
  const sent = (value: Bytes) => toBase64(value) || undefined;
  const loaded = useLoad(
    (signal) => call<Texts>("ui/undo/decode", { before: sent(before), after: sent(after) }, signal),
    [before, after],
  );
  return (
    <Load from={loaded}>{(texts) => (texts.too_large ? <p class="text">{t.objectTooLarge}</p> : children(texts))}</Load>
  );
}

export const CompareObjects = (versions: Versions) => (
  <Decoded {...versions}>
    {({ before, after }) => <Compare before={before} after={after} format="yaml" readOnly label={t.comparison} />}
  </Decoded>
);

const lineClasses: Record<string, string> = { "-": "removed", "+": "added" };

export const Diff = ({ lines = [] }: { lines?: string[] }) => (
  <div class="diff mono">
    {lines.map((line, i) => (
      <div key={i} class={lineClasses[line[0]]}>
        {reveal(line)}
      </div>
    ))}
  </div>
);
