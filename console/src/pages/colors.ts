// The colours of members in the table and the charts.
const assigned = new Map<string, number>();

/** colorsOf returns a colour for each member. While the page is open, a member keeps its colour. */
export function colorsOf(members: { id: string; name?: string }[]): number[] {
  for (const id of assigned.keys()) if (!members.some((m) => m.id === id)) assigned.delete(id);
  // A member has no name before its first start, and would be the first one after a reload.
  for (const { id } of [...members].sort((a, b) => Number(!a.name) - Number(!b.name))) {
    const used = new Set(assigned.values());
    for (let color = 0; !assigned.has(id); color++) if (!used.has(color)) assigned.set(id, color);
  }
  return members.map((m) => assigned.get(m.id) ?? 0);
}
