// How a member or the cluster is. Each state has a shape as well as a colour.
import { CircleAlert, CircleCheck, Info } from "lucide-preact";
import type { Finding } from "../types.ts";

export type Health = "good" | "info" | "bad";

export const healthOf = (findings: Finding[]): Health =>
  findings.some((f) => f.severe) ? "bad" : findings.length > 0 ? "info" : "good";

const icons = { good: CircleCheck, info: Info, bad: CircleAlert };

export function HealthIcon({ of }: { of: Health }) {
  const Icon = icons[of];
  return <Icon class={of === "info" ? "quiet" : of} />;
}
