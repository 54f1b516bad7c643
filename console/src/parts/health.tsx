// How a member or the cluster is. Each state has a shape as well as a colour.
import { CircleAlert, CircleCheck, TriangleAlert } from "lucide-preact";
import type { Finding } from "../types.ts";

export type Health = "good" | "warn" | "bad";

export const healthOf = (findings: Finding[]): Health =>
  findings.some((f) => f.severe) ? "bad" : findings.length > 0 ? "warn" : "good";

const icons = { good: CircleCheck, warn: TriangleAlert, bad: CircleAlert };

export function HealthIcon({ of }: { of: Health }) {
  const Icon = icons[of];
  return <Icon class={of} />;
}
