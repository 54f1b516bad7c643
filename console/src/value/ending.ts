// How has a key ended: deleted, revoked or expired?
import { num } from "../api.ts";
import type { Version } from "../types.ts";

/** endingOf takes a deletion, and the version before it. A key without a lease can only be deleted. */
export function endingOf(deletion: Version, before: Version | undefined): NonNullable<Version["ending"]> {
  if (deletion.ending && deletion.ending !== "UNKNOWN") return deletion.ending;
  return before && !before.deleted && num(before.lease) === 0 ? "DELETED" : "UNKNOWN";
}
