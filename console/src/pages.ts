// The pages, and who may open them.
import { report } from "./cluster.ts";

export const pages = [
  "overview",
  "keys",
  "undo",
  "prefixes",
  "live",
  "services",
  "jobs",
  "queues",
  "locks",
  "access",
  "limits",
  "audit",
] as const;
export type Page = (typeof pages)[number];

export const pageOf = (path: string) => path.split("/")[0];

/** available reports whether the user may open a page. */
export function available(page: Page): boolean {
  return (page !== "limits" && page !== "audit") || (report.value?.root ?? false);
}
