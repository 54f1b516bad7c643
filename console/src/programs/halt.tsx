// A halted rollout: why it has halted, and the ways to end that.
import { fromText, reveal } from "../bytes.ts";
import { editing, mayWrite } from "../cluster.ts";
import { address } from "../route.ts";
import { Act } from "./parts.tsx";
import { recordsOf, retryRollout, stateKeyOf } from "./serviceactions.tsx";
import { pt, whyOf, wordFor } from "./texts.ts";
import type { Halt, Service } from "./view.ts";

function sentenceOf(halt: Halt): string {
  const [revision, instance, machine] = [String(halt.revision), reveal(halt.instance), reveal(halt.machine)];
  switch (halt.reason) {
    case "restored":
      return pt.restored;
    case "unreadable":
      return ""; // its cause says all
    case "keys_lost":
      return pt.keysLostAt(instance, machine);
    case "refused":
      return pt.refusedAt(revision, instance, machine);
  }
  return pt.failedAt(revision, instance, machine);
}

/** changesOf leads to all changes since the stable settings: the last one need not be the one that fails. */
function changesOf(prefix: string, halt: Halt, stable: number): string {
  const p = fromText(prefix);
  const hasStable = stable > 0 && stable < halt.revision;
  return address("undo", hasStable ? { p, rev: String(stable) } : { p, id: String(halt.revision) });
}

export function Halted({ service, halt, changed }: { service: Service; halt: Halt; changed: () => void }) {
  const [sentence, state] = [sentenceOf(halt), stateKeyOf(service)];
  const stable = service.rollout?.stable_revision ?? 0;
  const isReadable = halt.reason !== "unreadable";
  return (
    <>
      <p>
        {pt.halted} {sentence} {halt.held > 0 && pt.held(halt.held)}
      </p>
      {halt.reason !== "restored" && <p>{whyOf(halt)}</p>}
      <p class="quiet">{wordFor(halt.reason, pt.haltAdvice) ?? pt.haltAdvice.failed}</p>
      <p class="repairs">
        {halt.prefixes?.map((prefix) =>
          halt.reason === "keys_lost" ? ( // no change has deleted them, so there is none to undo
            <a key={prefix} href={address("keys", { p: fromText(prefix) })}>
              {pt.keysOf(reveal(prefix))}
            </a>
          ) : (
            <a key={prefix} href={changesOf(prefix, halt, stable)}>
              {pt.changesOf(reveal(prefix))}
            </a>
          ),
        )}
        {!isReadable && <a href={address("keys", { p: recordsOf(service), k: state })}>{pt.stateOfRollout}</a>}
        {isReadable && editing.value && mayWrite(state) && (
          <Act name={pt.retryRollout} run={() => retryRollout(service, sentence)} then={changed} />
        )}
      </p>
    </>
  );
}
