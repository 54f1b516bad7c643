// The view is in the fragment of the address, so names of keys reach no server log and no proxy.
import { signal } from "@preact/signals";
import { type Bytes, percent, unpercent } from "./bytes.ts";

export interface Route {
  page: string; // such as "keys" or "live/watchers"
  params: Record<string, Bytes>;
}

// The parameters stand in this order, so that one view has one address.
const order = [
  "v",
  "p",
  "view",
  "sep",
  "k",
  "tab",
  "rev",
  "with",
  "id",
  "name",
  "old",
  "by",
  "span",
  "user",
  "do",
  "class",
  "from",
  "to",
];

export function parseRoute(hash: string): Route {
  const [page, query = ""] = hash.replace(/^#\/?/, "").split(/\?(.*)/s);
  const params: Route["params"] = {};
  for (const part of query.split("&")) {
    const i = part.indexOf("=");
    if (i > 0) params[part.slice(0, i)] = unpercent(part.slice(i + 1));
  }
  if (page === "locks/services") return { page: "services", params }; // people have such bookmarks
  return { page: page || "overview", params };
}

export function address(page: string, params: Record<string, Bytes | undefined> = {}): string {
  const parts = order.filter((name) => params[name]).map((name) => `${name}=${percent(params[name]!)}`);
  return `#/${page}${parts.length > 0 ? `?${parts.join("&")}` : ""}`;
}

export const route = signal<Route>({ page: "overview", params: {} });

// An address names keys and users, and a page cannot delete the entries of the browser's history. So each
// entry has the number of the tab's visit, and one of an earlier visit opens its page without parameters.
const visitName = "cairn-visit";
const visit = () => Number(sessionStorage.getItem(visitName));

function read(): void {
  const earlier = (history.state?.visit ?? visit()) !== visit();
  history.replaceState({ visit: visit() }, "", earlier ? address(parseRoute(location.hash).page) : undefined);
  route.value = parseRoute(location.hash);
}

/** forgetAddresses takes the parameters from the present address, and from those that "back" leads to. */
export function forgetAddresses(): void {
  sessionStorage.setItem(visitName, String(visit() + 1));
  read();
}

/** A guard returns true to keep the user on the view. It may call resume later, to let the user go. */
type Guard = (resume: () => void) => boolean;

let guard: Guard | undefined;
let allowed: string | undefined; // the address that the page itself goes to

/** guardLeaving asks a guard before "back" or a link opens another view. It returns the end of that. */
export function guardLeaving(by: Guard): () => void {
  guard = by;
  return () => {
    if (guard === by) guard = undefined;
  };
}

function onHashChange(e: HashChangeEvent): void {
  const wanted = location.hash;
  const resume = () => {
    allowed = wanted;
    history.back();
  };
  const stays = wanted !== allowed && guard?.(resume);
  allowed = undefined;
  // A page cannot refuse the step. It can only return to its address, in a new entry.
  if (stays) history.pushState({ visit: visit() }, "", e.oldURL);
  else read();
}

export function startRouting(): void {
  read();
  addEventListener("hashchange", onHashChange);
}

/** go opens a view. With replace, the browser's "back" does not return to the present one. */
export function go(page: string, params?: Record<string, Bytes | undefined>, replace = false): void {
  const to = address(page, params);
  if (to === location.hash) return;
  if (replace) {
    history.replaceState(null, "", to);
    read();
  } else {
    allowed = to;
    location.hash = to;
  }
}

/** change sets some parameters of the present view. Undefined removes one. */
export function change(params: Record<string, Bytes | undefined>, replace = false): void {
  go(route.value.page, { ...route.value.params, ...params }, replace);
}
