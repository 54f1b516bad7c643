// The client port that the command for a new member proposes.
import type { Member } from "../types.ts";

const portOf = (urls: string[] = []) => Number(/:(\d+)$/.exec(urls[0] ?? "")?.[1]);

/**
 * clientPort follows a member that has the same peer port, on another machine. Another peer port hints at a shared
 * machine, where the ports of the others are taken. Then it is the first free port before the peer port, as 2379 is.
 */
export function clientPort(fresh: Member, members: Member[]): number {
  const peer = portOf(fresh.peer_urls);
  const twin = members.find((m) => portOf(m.peer_urls) === peer && portOf(m.client_urls));
  if (twin) return portOf(twin.client_urls);
  const taken = members.flatMap((m) => [portOf(m.peer_urls), portOf(m.client_urls)]);
  let port = peer - 1;
  while (taken.includes(port)) port--;
  return port;
}
