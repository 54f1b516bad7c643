// What the pages of locks and of services share: the call, and the cells of a name and of a lease.
import type { ComponentChildren } from "preact";
import { inspect, num } from "../api.ts";
import { type Bytes, fromBase64, range, show } from "../bytes.ts";
import { span } from "../format.ts";
import { type Loaded, useLoad } from "../load.ts";
import { Scroll } from "../parts/scroll.tsx";
import { Empty, Load, Share } from "../parts/small.tsx";
import { address, route } from "../route.ts";
import { t } from "../texts/texts.ts";
import type { Group, GroupsPage, Participant } from "../types.ts";
import { Below, hexOf } from "./live.tsx";

const every = 2000; // milliseconds
const mostGroups = 500;
const rowsOfGroup = 8; // unless the prefix names this group

export function useGroups(method: "locks" | "services"): Loaded<GroupsPage> {
  const prefix = route.value.params.p ?? "";
  const request = { ...range(prefix), limit: mostGroups, drained: true };
  return useLoad((signal) => inspect<GroupsPage>(method, request, signal), [prefix], every);
}

interface TableProps {
  from: Loaded<GroupsPage>;
  label: string;
  none: string;
  head: ComponentChildren;
  rows: (group: Group) => ComponentChildren;
}

export const GroupTable = ({ from, label, none, head, rows }: TableProps) => (
  <>
    <header class="bar">
      <Below />
    </header>
    <Load from={from}>
      {({ groups = [], more }) => (
        <>
          {more && <p class="summary">{t.moreGroups}</p>}
          {groups.length === 0 ? (
            <Empty>{none}</Empty>
          ) : (
            <Scroll label={label}>
              <table class="groups">
                <thead>
                  <tr>{head}</tr>
                </thead>
                {groups.map((g) => (
                  <tbody key={g.name}>{rows(g)}</tbody>
                ))}
              </table>
            </Scroll>
          )}
        </>
      )}
    </Load>
  </>
);

export const prefixOf = (group: Group): Bytes => `${fromBase64(group.name)}/`;
const isOpened = (group: Group) => route.value.params.p === prefixOf(group);

export const shownOf = (group: Group): Participant[] =>
  (group.participants ?? []).slice(0, isOpened(group) ? undefined : rowsOfGroup);

/** A line may end between the parts of a name. */
export const GroupName = ({ of }: { of: Group }) => (
  <a class="key parts" href={address("keys", { p: prefixOf(of) })}>
    {show(fromBase64(of.name) || "/")
      .split(/(?<=[/.])/)
      .map((part, i) => [part, <wbr key={i} />])}
  </a>
);

/** Remarks are the last rows of a group: how many keys are not shown, and what else it may be. */
export function Remarks({ of, columns, other }: { of: Group; columns: number; other: "locks" | "services" }) {
  const rest = num(of.count) - shownOf(of).length;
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
            {t.fitsBoth} <a href={address(other, below)}>{t.showAs[other]}</a>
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
  if (!of.lease) return <td class="n quiet">{t.withoutLease}</td>;
  const left = num(of.left) / 1000;
  const late = left < num(of.ttl) / 4;
  return (
    <td class={late ? "n warn" : "n"} title={`${t.of}: ${span(num(of.ttl))}`}>
      {late && "! "}
      {span(left)} <Share part={left} whole={num(of.ttl)} />
    </td>
  );
}
