// What the pages of locks and of services share: the cells of a name and of a lease.
import type { ComponentChildren } from "preact";
import { num } from "../api.ts";
import { type Bytes, show } from "../bytes.ts";
import { span } from "../format.ts";
import { Share } from "../parts/small.tsx";
import { address, route } from "../route.ts";
import { pt } from "../programs/texts.ts";
import { t } from "../texts/texts.ts";
import type { Participant } from "../types.ts";
import { hexOf } from "./live.tsx";

export const every = 2000; // milliseconds
const rowsOfGroup = 8; // unless the prefix names this group

const isOpened = (name: Bytes) => route.value.params.p === `${name}/`;

/** shownOf returns the rows of a group for which the page has room. */
export const shownOf = <T,>(name: Bytes, rows: T[], ifOpened = rows.length): T[] =>
  rows.slice(0, isOpened(name) ? ifOpened : rowsOfGroup);

/** A line may end between the parts of a name. */
export const Name = ({ name, to }: { name: Bytes; to: string }) => (
  <a class="key parts" href={to}>
    {show(name || "/")
      .split(/(?<=[/.])/)
      .map((part, i) => [part, <wbr key={i} />])}
  </a>
);

export const GroupName = ({ name }: { name: Bytes }) => <Name name={name} to={address("keys", { p: `${name}/` })} />;

interface RemarksProps {
  name: Bytes;
  ambiguous?: boolean;
  rest: number;
  columns: number;
  other: "locks" | "services";
}

/** Remarks are the last rows of a group: how many keys are not shown, and what else it may be. */
export function Remarks({ name, ambiguous, rest, columns, other }: RemarksProps) {
  const below = { p: `${name}/` };
  const row = (content: ComponentChildren) => (
    <tr>
      <td />
      <td colSpan={columns - 1}>{content}</td>
    </tr>
  );
  return (
    <>
      {rest > 0 && row(<a href={address(isOpened(name) ? "keys" : route.value.page, below)}>{t.others(rest)}</a>)}
      {ambiguous &&
        row(
          <span class="quiet">
            {pt.fitsBoth} <a href={address(other, below)}>{pt.showAs[other]}</a>
          </span>,
        )}
    </>
  );
}

type Leased = Pick<Participant, "lease" | "ttl" | "left">;

export const LeaseId = ({ of }: { of: Leased }) =>
  of.lease ? (
    <a class="mono" href={address("live/leases", { id: hexOf(of.lease) })}>
      {hexOf(of.lease)}
    </a>
  ) : null;

export function TimeLeft({ of }: { of: Leased }) {
  if (!of.lease) return <td class="n quiet">{pt.withoutLease}</td>;
  const left = num(of.left) / 1000;
  const late = left < num(of.ttl) / 4;
  return (
    <td class={late ? "n warn" : "n"} title={`${t.of}: ${span(num(of.ttl))}`}>
      {late && "! "}
      {span(left)} <Share part={left} whole={num(of.ttl)} />
    </td>
  );
}
