// Whether the user aims at an action in a table. A poll then leaves the table as it is, so no row moves under the
// pointer.

const restAfter = 1500; // milliseconds without a movement, after which the user only reads

let pointed: Element | undefined;
let movedAt = 0;

export function watchPointer(): void {
  const note = (e: PointerEvent) => {
    pointed = e.pointerType === "touch" ? undefined : (e.target as Element);
    movedAt = Date.now();
  };
  addEventListener("pointermove", note, { passive: true });
  // A click ends it: the user wants to see what it has done.
  addEventListener("click", () => (pointed = undefined), true);
}

export function isAiming(): boolean {
  const table = pointed?.closest("table");
  if (!table?.matches(":hover") || !table.querySelector("td button")) return false;
  return Date.now() - movedAt < restAfter || pointed?.closest("td button") !== null;
}
