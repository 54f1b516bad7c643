// The refusals of a member whose own words give a user of the console no cause or no next step.
import { t } from "./texts.ts";

const known = [
  ["invalid auth management", "rootStays"],
  ["revision has been compacted", "compacted"],
  ["user name not found", "noUser"],
  ["role name not found", "noRole"],
  ["too large lease TTL", "longTTL"],
  ["etcdserver: unhealthy cluster", "unhealthy"],
  ["etcdserver: no leader", "noLeader"],
  ["raft proposal dropped", "noLeader"],
  ["member URLs are invalid", "badPeerURL"],
  ["Peer URLs already exists", "peerURLTaken"],
  ["request is too large", "tooLarge"],
  ["received message larger than max", "tooLarge"],
] as const;

export function inPlainWords(error: Error): string {
  const name = known.find(([words]) => error.message.includes(words))?.[1];
  return name ? t.refusals[name] : error.message;
}
