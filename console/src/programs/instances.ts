// The rows of the page Services. The view has the states, and the call Services has leases, layouts and metadata.
import { num } from "../api.ts";
import { type Bytes, fromBase64, fromText, toBase64 } from "../bytes.ts";
import type { Group, Participant } from "../types.ts";
import { byRank, type Instance, type Report, type Service, troubledIn } from "./view.ts";

/** Row is one address. It has at least one of the other fields. */
export interface Row {
  address: string;
  instance?: Instance;
  listing?: Participant;
  mark?: Participant;
}

export interface Joined {
  group: Group; // only a name, if the call Services does not have it
  service?: Service;
  troubled: boolean;
}

const encoded = (text: string) => toBase64(fromText(text));
const pathOf = (service: Service, address = "") => fromText(`${service.name}/${address}`);

/** join returns the services with a prefix: first those with a problem, then by name. */
export function join(groups: Group[], report: Report | undefined, prefix: Bytes): Joined[] {
  const all = new Map<string, Joined>(groups.map((group) => [group.name ?? "", { group, troubled: false }]));
  const troubled = troubledIn(report);
  for (const service of report?.services ?? []) {
    const name = encoded(service.name);
    const fits = (i: { address: string }) => pathOf(service, i.address).startsWith(prefix);
    if (!all.has(name) && !service.instances.some(fits) && !service.marks?.some(fits)) continue;
    all.set(name, { group: all.get(name)?.group ?? { name }, service, troubled: troubled.has(service.name) });
  }
  const byName = [...all.values()].sort((a, b) => (fromBase64(a.group.name) < fromBase64(b.group.name) ? -1 : 1));
  return byRank(byName, (one) => (one.troubled ? 0 : 1));
}

/** rowsOf also counts the instances that neither call has named. */
export function rowsOf({ group, service }: Joined, prefix: Bytes): { rows: Row[]; total: number } {
  const instances = service?.instances ?? [];
  const byKey = new Map(instances.flatMap((i) => (i.key ? [[encoded(i.key), i] as const] : [])));
  const byAddress = new Map(instances.map((i) => [i.address, i]));
  const rows = (group.participants ?? []).map((listing): Row => {
    const address = (listing.addresses?.[0] ?? listing.value ?? "").replace(/^(?!unix)\w+:\/\//, "");
    const instance = byKey.get(listing.key ?? "") ?? byAddress.get(address);
    return { address: instance?.address ?? address, instance, listing };
  });

  const at = new Map(rows.map((row) => [row.address, row]));
  const rowAt = (address: string) => {
    const known = at.get(address);
    if (known) return known;
    const row: Row = { address, instance: byAddress.get(address) };
    at.set(address, row);
    rows.push(row);
    return row;
  };
  const fits = (i: { address: string }) => service && pathOf(service, i.address).startsWith(prefix);
  for (const { address, mark } of instances.filter(fits)) {
    const row = rowAt(address);
    if (mark) row.mark = { key: encoded(mark), value: address };
  }
  for (const { address, key } of service?.marks?.filter(fits) ?? []) {
    rowAt(address).mark = { key: encoded(key), value: address };
  }
  for (const mark of group.drained ?? []) rowAt(mark.value ?? "").mark = mark;
  return { rows: byRank(rows, rankOf), total: Math.max(rows.length, num(group.count)) };
}

/** rankOf puts first what a person must see, because the page cuts a long service. */
function rankOf({ instance, mark }: Row): number {
  if (instance?.lost) return 0;
  if (mark) return 1;
  if (!instance || instance.state === "healthy" || instance.state === "registered") return 3;
  return instance.state === "ended" ? 4 : 2; // a deploy leaves many that have ended
}

export const recordsOf = (service: Service): Bytes => `.cairn/instances/${pathOf(service)}`; // as in package roster

/** recordOf returns the key whose history tells how an instance has ended. */
export const recordOf = (service: Service, instance: Instance): Bytes =>
  recordsOf(service) + fromText(instance.address) + (instance.state === "vanished" ? "/alive" : "");
