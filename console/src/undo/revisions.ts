// Sets of revisions in the form of `cairn undo --revisions`, such as "5-9,12".

type Span = [first: number, last: number];

export const isList = (text: string): boolean => /^\d+(-\d+)?(,\d+(-\d+)?)*$/.test(text);

function spansOf(list = ""): Span[] {
  if (!isList(list)) return [];
  return list.split(",").map((part) => {
    const [first, last = first] = part.split("-").map(Number);
    return [first, last];
  });
}

function listOf(spans: Span[]): string {
  const joined: Span[] = [];
  for (const [first, last] of spans.toSorted((a, b) => a[0] - b[0])) {
    const before = joined.at(-1);
    if (before && first <= before[1] + 1) before[1] = Math.max(before[1], last);
    else joined.push([first, last]);
  }
  return joined.map(([first, last]) => (first < last ? `${first}-${last}` : first)).join();
}

export const union = (lists: (string | undefined)[]): string => listOf(lists.flatMap((list) => spansOf(list)));

export function without(list: string | undefined, removed: string): string {
  const cuts = spansOf(removed);
  const rest: Span[] = [];
  let next = 0;
  for (const [first, last] of spansOf(list)) {
    let from = first;
    while (next < cuts.length && cuts[next][1] < first) next++;
    for (let i = next; i < cuts.length && cuts[i][0] <= last; i++) {
      if (cuts[i][0] > from) rest.push([from, cuts[i][0] - 1]);
      from = cuts[i][1] + 1;
    }
    if (from <= last) rest.push([from, last]);
  }
  return listOf(rest);
}
