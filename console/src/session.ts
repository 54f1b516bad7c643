// The session of a user. It lasts while tabs are used, and a new tab asks the open ones for its token.
// At its end, each tab loads the page again: that drops all data, whichever module keeps it.
import { effect } from "@preact/signals";
import { render } from "preact";
import { endToken, inspect, needsLogin, setToken, token } from "./api.ts";
import { report, rights } from "./cluster.ts";
import { ask, tell } from "./parts/dialog.tsx";
import { type Rights, narrowed } from "./rights.ts";
import { forgetAddresses } from "./route.ts";
import { t } from "./texts/texts.ts";
import { hasTypedText } from "./unsaved.ts";

const signOutAfter = 60 * 60_000; // without input in any tab
const renewEvery = 2 * 60_000; // simple tokens end after 5 minutes without a call

type Message =
  | { kind: "token wanted" }
  | { kind: "token"; token: string; signOuts: string }
  | { kind: "token refused" }
  | { kind: "used"; at: number };

const channel = new BroadcastChannel(`cairn ${location.host}`);
const tellTabs = (message: Message) => channel.postMessage(message);

// The member may not learn of a sign-out, and a tab that sleeps or shows another site gets no message.
// So the browser counts the sign-outs, and each tab remembers the count at which it has got its token.
const countName = "cairn-sign-outs";
const signOuts = (storage: Storage) => storage.getItem(countName) ?? "0";

// Two tabs may have signed in apart. The mark tells a tab whether the sign-out has ended its token, too.
const markName = "cairn-ended-token";
const mark = () => token.peek().replace(/.*\./, "").slice(-8);

let leaving = false;

// The next page tells why the last one has gone. It gets only the names of texts, so it learns nothing of the user.
type Notice = keyof typeof t.sessionEnds;
const noticesName = "cairn-session-end";
const notices = (sessionStorage.getItem(noticesName)?.split(" ") ?? []) as Notice[];

/** lastEnding says how the last session of this tab has ended, or is "". */
export const lastEnding = () =>
  notices
    .map((name) => t.sessionEnds[name])
    .join(" ")
    .trim();

/** forget takes all that the user has seen or typed out of this tab. The page loads again after `last`. */
async function forget(why: Notice | undefined, last?: Promise<Notice | undefined>): Promise<void> {
  if (leaving) return;
  leaving = true;
  const lost = why && hasTypedText() && "textLost";
  channel.onmessage = null;
  render(null, document.body); // the new page may be slow to come
  forgetAddresses();
  sessionStorage.setItem(noticesName, [why, lost, last && (await last)].filter(Boolean).join(" "));
  location.reload();
}

function endSession(why: Notice | undefined, last?: Promise<Notice | undefined>): void {
  forget(why, last);
  setToken("");
}

const endOwnToken = () => endToken().then((confirmed) => (confirmed ? undefined : "unconfirmed"));

/** signOut ends the session in all tabs, and its token on all members. */
function signOut(why?: Notice): void {
  localStorage.setItem(markName, mark());
  localStorage.setItem(countName, String(Number(signOuts(localStorage)) + 1));
  endSession(why, endOwnToken());
}

export async function askToSignOut(): Promise<void> {
  if (!hasTypedText() || (await ask(t.signOut(""), t.signOutDropsDrafts, t.signOut(""), true))) signOut();
}

function followSignOut(): void {
  if (!token.peek() || signOuts(sessionStorage) === signOuts(localStorage)) return;
  endSession("otherTab", mark() === localStorage.getItem(markName) ? undefined : endOwnToken());
}

/** checkToken counts as a use of the token. If the member refuses it, the session ends. */
async function checkToken(): Promise<void> {
  if (token.value) await inspect("access").catch(() => {}); // the next call of a page shows other errors
}

function onRefusal(): void {
  const signedIn = token.peek() !== "";
  const sawClusterWithoutUsers = report.peek() !== undefined;
  if (leaving || !(signedIn || sawClusterWithoutUsers)) return;
  tellTabs({ kind: "token refused" }); // a hidden tab makes no calls by itself
  followSignOut(); // the refusal may come before the news of a sign-out
  endSession(signedIn ? "refused" : "usersOn");
}

let used = Date.now();

async function onMessage(message: Message): Promise<void> {
  switch (message.kind) {
    case "token wanted":
      await checkToken();
      if (token.value) tellTabs({ kind: "token", token: token.value, signOuts: signOuts(sessionStorage) });
      break;
    case "token":
      if (token.value || message.signOuts !== signOuts(localStorage)) break;
      setToken(message.token);
      needsLogin.value = false;
      break;
    case "token refused":
      await checkToken(); // this tab may have another one
      break;
    case "used":
      used = Math.max(used, message.at);
  }
}

/** startSession returns false if the user has signed out while this tab was away. The page then loads again. */
export function startSession(): boolean {
  followSignOut();
  if (leaving) return false;
  sessionStorage.removeItem(noticesName);
  if (token.peek() && lastEnding()) tell(lastEnding(), undefined, true); // otherwise the sign-in tells it
  for (const event of ["storage", "pageshow"]) addEventListener(event, followSignOut);
  channel.onmessage = ({ data }) => onMessage(data);
  effect(() => {
    if (token.value) sessionStorage.setItem(countName, signOuts(localStorage));
    else if (needsLogin.value && !leaving) tellTabs({ kind: "token wanted" });
  });
  effect(() => {
    if (needsLogin.value) onRefusal();
  });

  let before: Rights | undefined;
  effect(() => {
    const now = rights.value;
    if (before && now && narrowed(before, now)) forget("fewerRights");
    before = now;
  });

  for (const event of ["pointerdown", "keydown"]) addEventListener(event, () => (used = Date.now()), { passive: true });
  setInterval(() => {
    if (!token.value) return;
    tellTabs({ kind: "used", at: used });
    if (Date.now() - used > signOutAfter) signOut("idle");
    else checkToken();
  }, renewEvery);
  return true;
}
