// Whether the user aims at a row. The page then holds back news, so that no row moves under the pointer.
import { signal } from "@preact/signals";
import { useRef } from "preact/hooks";

/** The kinds of rows. Each is held by itself: the value of a key goes on while the pointer is in the tree. */
const kinds = { table: "table, .tiles", keys: ".list", timeline: ".runs" };
export type Rows = keyof typeof kinds;

const controls = "tbody :is(a, button, input), a.tile, .list .row, .runs :is(a, button, input, summary)";
const restAfter = 1500; // milliseconds without a movement, after which the user only reads
const tellAfter = 3000; // a short hold needs no words
const lookEvery = 250;

let pointed: Element | undefined;
let movedAt = 0;
let held: { rows: Rows; since: number } | undefined;

/** isHolding is true while the page has held back news for long. */
export const isHolding = signal(false);

export function watchPointer(): void {
  const note = (e: PointerEvent) => {
    pointed = e.pointerType === "touch" ? undefined : (e.target as Element);
    movedAt = Date.now();
  };
  addEventListener("pointermove", note, { passive: true });
  addEventListener("keydown", () => (pointed = undefined), true); // the hand has left the mouse
}

function isAimingAt(rows: Rows): boolean {
  const box = pointed?.closest(kinds[rows]);
  if (!box?.matches(":hover") || !box.querySelector(controls)) return false;
  return Date.now() - movedAt < restAfter || box.querySelector(`:is(${controls}):hover`) !== null;
}

function followHold(): void {
  if (held && !isAimingAt(held.rows)) held = undefined;
  isHolding.value = !!held && Date.now() - held.since >= tellAfter;
  if (held) setTimeout(followHold, lookEvery);
}

/** holds reports whether news must wait. Ask it only for news that the user has not caused. */
export function holds(rows: Rows): boolean {
  if (!isAimingAt(rows)) return false;
  if (!held) setTimeout(followHold, lookEvery);
  held = { rows, since: held?.since ?? Date.now() };
  return true;
}

/** useSteady returns the newest value, or an earlier one while the user aims at a table. */
export function useSteady<T>(value: T): T {
  const shown = useRef(value);
  if (value !== shown.current && !holds("table")) shown.current = value;
  return shown.current;
}
