// What the pages of services, jobs and queues share.
import type { Bytes } from "../bytes.ts";
import { span } from "../format.ts";
import { tellNotChanged } from "../parts/form.tsx";
import { folder, Time } from "../parts/small.tsx";
import { address } from "../route.ts";
import { pt, wordFor } from "./texts.ts";
import type { View } from "./view.ts";

/** Unknown stands in the place of a list, so that nobody takes that for empty. */
export const Unknown = ({ what, view }: { what: keyof typeof pt.unknown; view: View }) => (
  <p class="warning" role="status">
    {pt.unknown[what]} {wordFor(view.unknown ?? "", pt.because) ?? view.unknown}
  </p>
);

interface SummaryProps {
  total: string;
  troubled: number;
  notShown: number;
  more?: boolean;
}

export const Summary = ({ total, troubled, notShown, more }: SummaryProps) => (
  <p class="summary">
    <span>{total}</span>
    {troubled > 0 && <strong class="bad">{pt.troubled(troubled)}</strong>}
    {more ? <span>{pt.moreGroups}</span> : notShown > 0 && <span>{pt.notShown(notShown)}</span>}
  </p>
);

export const Moment = ({ at }: { at: string }) => <Time ms={Date.parse(at)} />;

/** The clock of the writer may be ahead of the member's. */
export const ageOf = (at: string, now: number): string => span(Math.max(0, now - Date.parse(at)) / 1000);

export const historyOf = (key: Bytes, below = folder(key)) => address("keys", { p: below, k: key, tab: "history" });

/** Act is a button that changes something. The page asks again afterwards, also after a failure. */
export const Act = ({ name, run, then }: { name: string; run: () => Promise<void>; then: () => void }) => (
  <button type="button" class="link" onClick={() => run().catch(tellNotChanged).then(then)}>
    {name}
  </button>
);
