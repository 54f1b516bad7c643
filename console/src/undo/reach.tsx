// How far back the history of this member goes.
import { num } from "../api.ts";
import { here } from "../cluster.ts";
import { clock } from "../format.ts";
import { t } from "../texts/texts.ts";

export function Reach() {
  const [revision, time] = [num(here.value?.undo_revision), num(here.value?.undo_time)];
  if (revision === 0) return null;
  if (revision === 1) return <>{t.reachesStart}</>;
  return <>{time > 0 ? t.reachesTime(clock(time * 1000), revision) : t.reaches(revision)}</>;
}
