// Which member joins, and which one it replaces. The address names them. The browser remembers them until the steps
// are done, so that the steps are still there after a visit to another page.
import { address, type Route, route } from "../route.ts";
import type { Member } from "../types.ts";

type Joining = Partial<Route["params"]>;

const storageName = "cairn-joining";

export function joining(): Joining {
  const { page, params } = route.value;
  if (page === "overview" && params.id) return params;
  return Object.fromEntries(new URLSearchParams(localStorage.getItem(storageName) ?? ""));
}

/** rememberJoining keeps the steps for as long as one of them is open. */
export function rememberJoining(members: Member[]): void {
  const { id = "", name = "", old = "" } = joining();
  const fresh = members.find((m) => m.id === id);
  if (fresh && (fresh.learner || !fresh.name || members.some((m) => m.id === old))) {
    localStorage.setItem(storageName, new URLSearchParams({ id, name, old }).toString());
  } else if (fresh || !route.value.params.id) {
    localStorage.removeItem(storageName);
  }
}

/** viewAt returns a view on the console of another member. That one has its own storage, so the steps go along. */
export function viewAt(url: string): string {
  const { page, params } = route.value;
  return `${url}/ui/${address(page, page === "overview" ? { ...joining(), ...params } : params)}`;
}
