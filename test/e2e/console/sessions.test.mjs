// The end of a session: the next user of the browser finds nothing of the previous one.
import assert from "node:assert/strict";
import { after, afterEach, test } from "node:test";
import { base64, browser, call, confirm, editing, members, noErrors, open, picture, put, send, until } from "./browser.mjs";

const auth = (path, body) => call(`v3/auth/${path}`, body);

// The marker is in the name of a key, its value, a draft, the audit log and the name of the first user.
const marker = "quartz";
const secret = `keys?k=hidden/${marker}`;
await put(`hidden/${marker}`, `${marker} value`);
await put("public/color", "blue");
for (const [name, permType] of [["public", "READ"], ["hidden", "READWRITE"]]) {
  await auth("role/add", { name });
  await auth("role/grant", { name, perm: { permType, key: base64(`${name}/`), range_end: base64(`${name}0`) } });
}

let users = 0;
async function addUser(name, ...roles) {
  await auth("user/add", { name, password: "flint" });
  for (const role of roles) await auth("user/grant", { user: name, role });
  return name;
}
await addUser("next", "public");

afterEach(noErrors);
after(() => browser.close());

const signInButton = (page) => page.getByRole("button", { name: "Sign in", exact: true });
const account = (page, name) => page.getByRole("button", { name, exact: true });

async function signIn(page, name) {
  await page.getByRole("dialog").getByLabel("User").fill(name);
  await page.getByLabel("Password").fill("flint");
  await signInButton(page).click();
  await account(page, name).waitFor();
}

async function signOut(page, name, hasDraft = true) {
  await account(page, name).click();
  await page.getByRole("button", { name: `Sign out ${name}` }).click();
  if (hasDraft) await confirm(page, "Sign out");
}

const visit = (page, hash) => page.evaluate((hash) => (location.hash = `#/${hash}`), hash);

/** draft leaves a draft of the open key, with editing on. */
async function draft(page) {
  await page.getByText(`${marker} value`).waitFor();
  await editing(page);
  await page.getByRole("button", { name: "Edit", exact: true }).click();
  await page.getByRole("textbox", { name: "Value" }).last().fill(`${marker} draft`);
  await page.getByRole("dialog").getByRole("button", { name: "Close" }).last().click();
  await page.getByRole("button", { name: "Edit the draft" }).waitFor();
}

/** atWork signs a new user in, who has a draft in one tab, and the key or the audit log in another one. */
async function atWork(...roles) {
  const name = await addUser(`${marker}${++users}`, ...roles);
  const page = await open(`keys?p=hidden/${marker}`, { signedIn: false });
  await signIn(page, name);
  await visit(page, secret);
  await draft(page);
  const other = await page.context().newPage();
  await other.goto(page.url().replace(/#.*/, `#/${roles.includes("root") ? "audit?p=hidden/" : secret}`));
  await other.locator("main").getByText(`hidden/${marker}`).first().waitFor();
  return { name, page, other };
}

/** traces returns all that a tab shows or stores. */
const traces = (page) => page.evaluate(async () => JSON.stringify([
  document.documentElement.outerHTML, [...document.querySelectorAll("input, textarea")].map((e) => e.value),
  location.href, history.state, document.cookie, { ...localStorage }, { ...sessionStorage },
  await indexedDB.databases(), await caches.keys(),
]));

async function hasNoMarker(page, where) {
  const found = await traces(page);
  for (const text of [marker, base64(marker)]) assert.ok(!found.includes(text), `${where} has the marker`);
}

async function isSignedOut(page) {
  await signInButton(page).waitFor();
  await hasNoMarker(page, "the sign-in");
  assert.equal(await page.evaluate(() => sessionStorage.getItem("cairn-token")), null);
}

const pages = ["overview", "keys", "keys?view=list", "keys?v=2", "undo", "prefixes", "live/watchers", "live/leases",
  "live/events", "services", "jobs", "queues", "locks", "access", "limits", "audit"];

const endings = {
  "a sign-out": ({ page, name }) => signOut(page, name),
  "a sign-out in another tab": ({ other, name }) => signOut(other, name, false),
  "a new password": ({ name }) => auth("user/changepw", { name, password: "other" }),
  "the deletion of the user": ({ name }) => auth("user/delete", { name }),
};

for (const [ending, end] of Object.entries(endings)) {
  test(`after ${ending}, the next user finds nothing`, async () => {
    const first = await atWork("root");
    const { page, other } = first;
    await end(first);
    await isSignedOut(page);
    await isSignedOut(other);
    const toldOfDraft = (tab) => tab.getByText("Text that was typed and not saved is gone.").count();
    assert.equal(await toldOfDraft(page), ending === "a sign-out" ? 0 : 1, "the user has agreed, or is told");
    assert.equal(await toldOfDraft(other), 0);
    await picture(page, "session-ended");

    await signIn(page, "next");
    await page.getByRole("button", { name: "Editing: off" }).waitFor();
    await page.goBack();
    await until(() => page.url().endsWith("#/keys"), "the earlier address loses its prefix");
    const entries = await page.locator(".rail > :is(a, span)").count();
    assert.equal(new Set(pages.map((hash) => hash.split(/[/?]/)[0])).size, entries, "each page is searched");
    for (const hash of pages) {
      await visit(page, hash);
      await page.locator(`main.${hash.split(/[/?]/)[0]}`).waitFor();
      await page.getByRole("status", { name: "Loading" }).first().waitFor({ state: "detached" });
      await hasNoMarker(page, hash);
    }
  });
}

test("a sign-out ends the token on all members", async () => {
  const page = await open("keys", { signedIn: false });
  await signIn(page, "next");
  const headers = { Authorization: await page.evaluate(() => sessionStorage.getItem("cairn-token")) };
  const read = async (m) => (await send(`${m}/v3/kv/range`, { key: base64("public/color") }, { headers })).resume().statusCode;
  assert.equal(await read(members[1]), 200);
  await signOut(page, "next", false);
  await isSignedOut(page);
  assert.equal(await read(members[0]), 401);
  for (const m of members) await until(async () => (await read(m)) === 401, "the member refuses the token");
  assert.equal(await page.getByRole("dialog").locator(".warning").count(), 0);

  await signIn(page, "next");
  await page.route("**/session/end", (route) => route.abort());
  await signOut(page, "next", false);
  await isSignedOut(page);
  await page.getByText("The member has not confirmed the sign-out.").waitFor();
});

test("a sign-out ends the token of a tab that has signed in apart", async () => {
  const page = await open("keys", { signedIn: false });
  const other = await page.context().newPage();
  await other.goto(page.url());
  await signInButton(other).waitFor();
  const tokenOf = (tab) => tab.evaluate(() => sessionStorage.getItem("cairn-token"));
  for (const tab of [page, other]) await signIn(tab, "next");
  const headers = { Authorization: await tokenOf(other) };
  assert.notEqual(headers.Authorization, await tokenOf(page));
  await signOut(page, "next", false);
  await isSignedOut(other);
  const answer = await send(`${members[0]}/v3/kv/range`, { key: base64("public/color") }, { headers });
  assert.equal(answer.resume().statusCode, 401);
});

test("a user who may read the key is not offered the draft", async () => {
  const { page, name } = await atWork("hidden");
  await signOut(page, name);
  await isSignedOut(page);
  await signIn(page, await addUser("colleague", "hidden"));
  await visit(page, secret);
  await editing(page);
  await page.getByRole("button", { name: "Edit", exact: true }).waitFor();
  assert.ok(!(await traces(page)).includes(`${marker} draft`));
});

test("a tab that was away at the sign-out comes back signed out", async () => {
  const { page, other, name } = await atWork("hidden");
  await other.goto(new URL("/version", other.url()).href);
  await signOut(page, name);
  await isSignedOut(page);
  await other.goBack({ waitUntil: "commit" });
  await isSignedOut(other);
});

test("a session expires after an hour without input in any tab", async () => {
  const page = await open("", { signedIn: false });
  await page.clock.install();
  await page.goto("about:blank");
  await page.goBack();
  const name = await addUser(`${marker}-idle`, "hidden");
  await signIn(page, name);
  await visit(page, secret);
  await draft(page);
  const idle = await page.context().newPage();
  await idle.goto(page.url());
  await account(idle, name).waitFor();
  await idle.evaluate(() => {
    window.inputs = []; // of both tabs, in any order
    window.listener = new BroadcastChannel(`cairn ${location.host}`);
    window.listener.onmessage = ({ data }) => window.inputs.push(data.at);
  });

  await page.clock.fastForward("40:00");
  const pressed = await page.evaluate(() => Date.now());
  await page.keyboard.press("Shift");
  await page.clock.fastForward("03:00");
  const heard = (at) => window.inputs.some((input) => input >= at);
  await until(() => idle.evaluate(heard, pressed), "the idle tab hears of the input");
  await page.clock.fastForward("40:00");
  await page.getByRole("button", { name: "Editing: off" }).click();
  await page.getByRole("button", { name: "Edit the draft" }).waitFor();

  await page.clock.fastForward("01:03:00");
  await isSignedOut(page);
  await isSignedOut(idle);
});

test("what a user may no longer read leaves each tab, and more rights keep the draft", async () => {
  const { page, other, name } = await atWork("hidden");
  await auth("user/grant", { user: name, role: "public" });
  const hasBoth = async (r) => r.url().endsWith("inspect/access") && (await r.json()).readable.length === 2;
  await page.waitForResponse(hasBoth);
  await page.waitForResponse(hasBoth); // the page has acted on the first one
  await page.getByRole("button", { name: "Edit the draft" }).waitFor();

  await auth("user/revoke", { name, role: "hidden" });
  for (const tab of [page, other]) {
    await until(() => tab.url().endsWith("#/keys"), "the tab leaves the key");
    await tab.getByRole("treeitem").getByText("public/").waitFor();
    await account(tab, name).waitFor();
    assert.ok(!(await traces(tab)).replaceAll(name, "").includes(marker));
  }
});

test("what a visitor has seen without users leaves when they are switched on", async (t) => {
  await auth("disable");
  t.after(() => auth("enable").catch(() => {})); // it is on unless the test has failed
  const page = await open(secret, { signedIn: false });
  await draft(page);
  await auth("enable");
  await isSignedOut(page);
});
