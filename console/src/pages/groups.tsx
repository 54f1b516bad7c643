// What the pages of locks and of services share: the call, and the cells of a name and of a lease.
import type { ComponentChildren } from "preact";
import { inspect, num } from "../api.ts";
import { type Bytes, fromBase64, range, show } from "../bytes.ts";
import { span } from "../format.ts";
import { Share } from "../parts/small.tsx";
import { address, route } from "../route.ts";
import { pt } from "../programs/texts.ts";
import { t } from "../texts/texts.ts";
import type { Group, GroupsPage, Participant } from "../types.ts";
import { hexOf } from "./live.tsx";

export const every = 2000; // milliseconds
const mostGroups = 500;
const rowsOfGroup = 8; // unless the prefix names this group

export const askGroups = (method: "locks" | "services", prefix: Bytes, signal?: AbortSignal) =>
  inspect<GroupsPage>(method, { ...range(prefix), limit: mostGroups, drained: true }, signal);

export const prefixOf = (group: Group): Bytes => `${fromBase64(group.name)}/`;
const isOpened = (group: Group) => route.value.params.p === prefixOf(group);

/** shownOf returns the rows of a group for which the page has room. */
export const shownOf = <T,>(group: Group, rows: T[], ifOpened = rows.length): T[] =>
  rows.slice(0, isOpened(group) ? ifOpened : rowsOfGroup);

/** A line may end between the parts of a name. */
export const Name = ({ name, to }: { name: Bytes; to: string }) => (
  <a class="key parts" href={to}>
    {show(name || "/")
      .split(/(?<=[/.])/)
      .map((part, i) => [part, <wbr key={i} />])}
  </a>
);

export const GroupName = ({ of }: { of: Group }) => (
  <Name name={fromBase64(of.name)} to={address("keys", { p: prefixOf(of) })} />
);

interface RemarksProps {
  of: Group;
  rest: number;
  columns: number;
  other: "locks" | "services";
}

/** Remarks are the last rows of a group: how many keys are not shown, and what else it may be. */
export function Remarks({ of, rest, columns, other }: RemarksProps) {
  const below = { p: prefixOf(of) };
  const row = (content: ComponentChildren) => (
    <tr>
      <td />
      <td colSpan={columns - 1}>{content}</td>
    </tr>
  );
  return (
    <>
      {rest > 0 && row(<a href={address(isOpened(of) ? "keys" : route.value.page, below)}>{t.others(rest)}</a>)}
      {of.ambiguous &&
        row(
          <span class="quiet">
            {pt.fitsBoth} <a href={address(other, below)}>{pt.showAs[other]}</a>
          </span>,
        )}
    </>
  );
}

export const LeaseId = ({ of }: { of: Participant }) =>
  of.lease ? (
    <a class="mono" href={address("live/leases", { id: hexOf(of.lease) })}>
      {hexOf(of.lease)}
    </a>
  ) : null;

export function TimeLeft({ of }: { of: Participant }) {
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
