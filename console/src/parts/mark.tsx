// The mark of cairn: three stones. The top one has the state of the cluster, also in the tab of the browser.
import { computed, effect } from "@preact/signals";
import { leader, report, trouble } from "../cluster.ts";
import { healthOf } from "./health.tsx";

const state = computed(() =>
  trouble.value || (report.value && !leader.value) ? "bad" : healthOf(report.value?.findings ?? []),
);

const icon = document.querySelector<HTMLLinkElement>("link[rel=icon]")!;
const files: Record<string, string> = { good: icon.href, info: icon.href, bad: icon.dataset.bad! };
effect(() => {
  if (icon.href !== files[state.value]) icon.href = files[state.value];
});

export const Mark = () => (
  <svg class={`mark ${state.value}`} viewBox="0 0 32 32" aria-hidden="true">
    <rect x="3" y="22" width="26" height="8" rx="4" />
    <rect x="7" y="12.5" width="19" height="8" rx="4" />
    <rect x="11" y="3" width="11" height="8" rx="4" />
  </svg>
);
