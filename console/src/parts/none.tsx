// What a list or a count may claim. "None" is true only if the user may see all, and the search has covered all.
import type { ComponentChildren } from "preact";
import type { Bytes } from "../bytes.ts";
import { mayReadAll, rights } from "../cluster.ts";
import { t } from "../texts/texts.ts";

export interface Reach {
  /** The prefixes of the keys from which the list is made. */
  below?: Bytes[];
  /** The member says that the user may not read all of them. */
  hidden?: boolean;
  /** The search has ended early. */
  cut?: boolean;
  /** A member has not answered. */
  unknown?: boolean;
}

const isHidden = ({ below = [], hidden }: Reach) => hidden || (!!rights.value && !below.every(mayReadAll));

/** doubtOf returns what an empty list says in the place of "none", or "" if that is known. */
export function doubtOf(reach: Reach): string {
  if (reach.unknown || (reach.below && !rights.value)) return t.none.unknown;
  if (reach.cut) return t.none.cut;
  return isHidden(reach) ? t.none.hidden : "";
}

/** None stands in the place of an empty list. Its children say that there is nothing. */
export const None = ({ children, ...reach }: Reach & { children: ComponentChildren }) => (
  <div class="empty">{doubtOf(reach) || children}</div>
);

/** MayCountLess stands beside a count. */
export const MayCountLess = (reach: Reach) => (isHidden(reach) ? <span class="quiet">· {t.onlyReadable}</span> : null);

/** MayLack stands above a list that has rows. */
export const MayLack = (reach: Reach) => (isHidden(reach) ? <p class="quiet">{t.mayLack}</p> : null);
