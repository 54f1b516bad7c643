// A mark tells the members that several requests are one change, so that Undo offers exactly that change.

export const markHeader = "Cairn-Change";

/** newMark returns the text of docs/format/marks.md. */
export function newMark(command: string): string {
  const [id] = crypto.getRandomValues(new BigUint64Array(1));
  return `1 ${command} ${id.toString(16).padStart(16, "0")}`;
}
