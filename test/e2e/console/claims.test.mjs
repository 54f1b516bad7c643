// The console claims only what it knows, and an action hits what the person has seen.
import assert from "node:assert/strict";
import { after, afterEach, test } from "node:test";
import { base64, browser, call, confirm, editing, fill, get, members, noErrors, open, picture, pids, put, send, until } from "./browser.mjs";

const below = (prefix) => ({ key: base64(prefix), range_end: base64(`${prefix}\x7f`) });
const auth = (path, body) => call(`v3/auth/${path}`, body);
const visit = (page, hash) => page.evaluate((hash) => (location.hash = `#/${hash}`), hash);
const sees = (page, text) => page.getByText(text).first().waitFor();
const press = (page, name) => page.getByRole("button", { name, exact: true }).click();
const viewport = { width: 1280, height: 860 };
const putRun = (job, started) =>
  put(`${job}.last-run`, JSON.stringify({ version: 1, machine: "vm", started, ended: started, result: "ok", holder: `${job}/1` }));

afterEach(noErrors);
after(async () => {
  await call("v3/kv/deleterange", below("claims/"));
  await browser.close();
});

async function leased(t, key, TTL, value = "") {
  const { ID } = await call("v3/lease/grant", { TTL });
  t.after(() => call("v3/lease/revoke", { ID }).catch(() => {})); // the test may have ended it
  await put(key, value, ID);
  return ID;
}

test("a user with few rights is not told that there is nothing", async (t) => {
  const id = BigInt(await leased(t, "claims/secret/a", 600)).toString(16);
  await auth("role/add", { name: "few" });
  await auth("role/grant", { name: "few", perm: below("claims/own/") });
  await auth("user/add", { name: "few", password: "flint" });
  await auth("user/grant", { user: "few", role: "few" });
  t.after(() => Promise.all([auth("user/delete", { name: "few" }), auth("role/delete", { role: "few" })]));
  const { token } = await auth("authenticate", { name: "few", password: "flint" });
  const before = `location.host && sessionStorage.setItem("cairn-token", "${token}")`;
  for (const [locale, text] of [["en-GB", "in the keys that you may read"], ["zh-CN", "在你有权读取的键中"]]) {
    const page = await open("", { signedIn: false, before, locale, viewport });
    for (const view of ["live/leases", "locks", `live/leases?id=${id}`, "services", "prefixes", "queues", "keys"]) {
      await visit(page, view);
      await page.locator(`main.${view.split("/")[0]} .empty`, { hasText: text }).waitFor();
    }
    await page.locator(".summary", { hasText: /only those that you may read|只计你有权读取的键/ }).waitFor();
    await picture(page, `few-${locale}`);
  }
});

test("no lease moves under the pointer, and the question names its keys", async (t) => {
  await leased(t, "claims/leases/<b>seen", 600);
  const page = await open("live/leases?p=claims/leases/");
  await editing(page);
  await page.getByRole("button", { name: "End it" }).hover();
  await leased(t, "claims/leases/other", 300);
  for (let i = 0; i < 3; i++) await page.waitForResponse("**/inspect/leases");
  await page.mouse.down();
  await page.mouse.up();
  await page.getByRole("dialog").getByText("claims/leases/<b>seen").waitFor();
  await picture(page, "end-lease");
  await confirm(page, "End it");
  await until(async () => !(await get("claims/leases/<b>seen")), "the lease ends");
  await sees(page, "claims/leases/other");
});

test("Events counts what it does not show", async () => {
  const page = await open("live/events?p=claims/events/");
  await until(async () => {
    await put("claims/events/first", "");
    return page.locator("main tbody tr").count();
  }, "the page follows");
  await sees(page, "all are shown");
  await fill(400, (i) => [`claims/events/${i}`, ""]);
  await sees(page, /\d+ of 4\d\d changes shown/);
  await put("claims/events/last", "");
  await sees(page, "claims/events/last");
  assert.equal(await page.getByText("all are shown").count(), 0);
});

test("Growth names the prefix that grows, and who adds the bytes", async () => {
  await fill(40, (i) => [`claims/orders/${i}/state`, "x".repeat(30_000)]);
  for (const [locale, title] of [["en-GB", "Mostly added by"], ["zh-CN", "增量主要来自"]]) {
    const page = await open("prefixes?p=claims/&by=growth", { locale, viewport: { width: 1280, height: 860 } });
    await sees(page, title);
    assert.match(await page.locator("main tbody tr").first().textContent(), /^claims\/orders\/40.*root/);
    await picture(page, `growth-${locale}`);
  }
});

test("a move, a password and a quota show their mistakes first", async () => {
  await put("claims/x/a/1", "");
  const page = await open("keys?p=claims/x/a/");
  await editing(page);
  await press(page, "Actions for these keys");
  await press(page, "Move to another prefix");
  await page.getByLabel("New prefix").fill("claims/y");
  await sees(page, "→ claims/y1");
  await sees(page, "The old prefix ends with a slash");
  await picture(page, "move-names");
  await page.getByLabel("New prefix").fill("claims/x/a/");
  await press(page, "Cancel");

  await visit(page, "access/users");
  await press(page, "Add a user");
  await page.getByLabel("User", { exact: true }).fill("twice");
  await page.getByLabel("Password").fill("one");
  await page.getByLabel("Type it again").fill("two");
  await confirm(page, "Add a user");
  await sees(page, "The two passwords differ.");
  await press(page, "Cancel");
  await press(page, "Drop it");

  await visit(page, "limits?p=/claims/");
  await page.getByLabel("Keys, for a prefix").fill("5");
  await confirm(page, "Save");
  await sees(page, 'No key begins with "/claims/".');
});

test("the filter finds a service by the name that it has in its layout", async (t) => {
  await leased(t, "claims/http/services/front/loadbalancer/servers/0/url", 600, "http://10.0.0.1:80");
  const page = await open("services?p=front");
  await page.getByRole("link", { name: /services\/\s?front$/ }).click();
  await sees(page, "10.0.0.1:80");
});

test("the tree shows a hit of the search, wherever it is in its folder", async () => {
  await fill(2000, (i) => [`claims/many/${1000 + i}${i === 1500 ? "/deep" : ""}`, ""]);
  const page = await open("keys?p=claims/many/", { viewport });
  const chosen = (name) => page.getByRole("treeitem", { name, selected: true }).waitFor();
  for (const name of ["2900", "1700", "1005"]) {
    await page.keyboard.press("Control+k");
    await page.getByRole("searchbox", { name: "Search" }).fill(`claims/many/${name}`);
    await page.getByRole("dialog").getByRole("link", { name }).click();
    await chosen(name);
  }
  await visit(page, "keys?p=claims/&k=claims/many/2500/deep");
  await chosen("deep");
  await picture(page, "tree-far-down");
  await page.getByRole("treeitem", { name: "Show the keys before these" }).click();
  await page.getByTitle("claims/many/1000").waitFor();
});

test("a revision can be pasted into a command", async () => {
  while (Number((await put("claims/revised", "")).header.revision) < 1000) {
    await Promise.all(Array.from({ length: 50 }, () => put("claims/filler", "")));
  }
  const { mod_revision } = await get("claims/revised");
  for (const locale of ["en-GB", "zh-CN"]) {
    const page = await open("", { locale });
    await page.locator(".head", { hasText: /(Revision|修订版本) \d{4,} ·/ }).waitFor();
    for (const view of ["keys?k=claims/revised", "keys?k=claims/revised&tab=history", `undo?p=claims/revised&rev=${mod_revision}`]) {
      await visit(page, view);
      await page.locator("main").getByText(mod_revision).first().waitFor();
    }
  }
});

test("a read that fails before the question is no change that may have been made", async () => {
  await putRun("claims/old", "2020-01-01T00:00:00Z");
  const page = await open("jobs?p=claims/old");
  await editing(page);
  await page.route("**/v3/kv/range", (route) => route.abort(), { times: 1 });
  await press(page, "Remove");
  assert.equal(await page.locator(".note.bad").textContent(), "The member does not answer.");
});

test("Remove spares the record of a run that the row does not show", async () => {
  await putRun("claims/again", "2020-01-01T00:00:00Z");
  const page = await open("jobs?p=claims/again");
  await editing(page);
  await page.getByRole("button", { name: "Remove" }).hover();
  await putRun("claims/again", "2020-01-02T00:00:00Z");
  await press(page, "Remove");
  await sees(page, "This job has started again, so its record stays.");
  assert.ok(await get("claims/again.last-run"));
});

test("the page v2 says what it does not cover", async () => {
  const v2 = async (method, path) => (await send(`${members[0]}/v2/keys/claims/${path}`, undefined, { method })).resume();
  for (const key of ["hidden/_secret", "two/a", "two/below/b"]) await v2("PUT", `${key}?value=x`);
  const page = await open("keys?v=2&p=/claims/hidden", { viewport });
  await sees(page, "This directory lists no keys. The v2 API hides names that begin with _");
  await page.keyboard.press("Control+k");
  await sees(page, "The search covers only the keys of v3.");
  await page.keyboard.press("Escape");
  await visit(page, "keys?v=2&p=/claims");
  await editing(page);
  await page.locator("tr", { hasText: "two/" }).getByRole("button", { name: "Delete" }).click();
  await sees(page, /That is 2 listed keys, and all whose names begin with _. Undo cannot bring back keys of v2./);
  await picture(page, "v2-delete");
  await press(page, "Cancel");
  await visit(page, "audit");
  await page.getByRole("link", { name: "/claims/two/a" }).click();
  await sees(page, "created at index");
  await v2("DELETE", "?recursive=true");
});

test("Enter belongs to an input method while it composes", async () => {
  await put("claims/ni", "");
  const page = await open("overview", { locale: "zh-CN" });
  await page.locator("button.find").click();
  await page.keyboard.type("claims/");
  const input = await page.context().newCDPSession(page);
  await input.send("Input.imeSetComposition", { text: "ni", selectionStart: 2, selectionEnd: 2 });
  await page.locator(".hits a.active", { hasText: "claims/ni" }).waitFor();
  await page.keyboard.press("Enter");
  await input.send("Input.insertText", { text: "ni" });
  assert.match(page.url(), /overview$/);
  await page.keyboard.press("Enter");
  await page.waitForURL(/k=claims\/ni$/);
});

test("figures and refusals come in the words of the user", async (t) => {
  const limit = { kind: "prefix", name: base64("claims/limited/") };
  await call("cairn/v1/limits/set", { ...limit, maxBytes: 50_000_000 });
  t.after(() => call("cairn/v1/limits/remove", limit));
  const page = await open("limits", { viewport });
  await editing(page);
  await press(page, "Actions for claims/limited/");
  await press(page, "Edit");
  assert.equal(await page.locator("[name=maxBytes]").inputValue(), "50MB");
  await press(page, "Cancel");

  await visit(page, "overview");
  await page.getByRole("button", { name: "Add a member" }).press("Enter");
  await page.getByRole("dialog").getByLabel("Name").fill("m7");
  await page.getByLabel("Peer URL").fill("https://127.0.0.1");
  await confirm(page, "Add a member");
  await sees(page, "This is no peer URL.");
  await picture(page, "bad-peer-url");

  await put("claims/large", "");
  const other = await open("keys?k=claims/large", { viewport });
  await editing(other);
  await other.locator(".panel").getByRole("button", { name: "Edit", exact: true }).click();
  await other.getByRole("textbox", { name: "Value" }).last().fill("x".repeat(1_700_000));
  await other.keyboard.press("Control+s");
  await sees(other, "This is too large for one request.");
});

test("the choice of Text does not spare a JSON key its check", async () => {
  await put("claims/app.json", "{}");
  const page = await open("keys?k=claims/app.json", { viewport });
  await editing(page);
  await page.getByLabel("Show as").selectOption("text");
  await page.locator(".panel").getByRole("button", { name: "Edit", exact: true }).click();
  await page.getByRole("textbox", { name: "Value" }).last().press(",");
  await page.keyboard.press("Control+s");
  await page.getByRole("button", { name: "Save anyway" }).waitFor();
});

test("a watcher has one line, also in Chinese", async (t) => {
  const watch = await send(`${members[0]}/v3/watch`, { create_request: below("claims/watched/") });
  t.after(() => watch.destroy());
  for (const view of ["live/watchers?p=claims/watched/", "keys?k=claims/watched/a&tab=watchers"]) {
    await put("claims/watched/a", "");
    const page = await open(view, { viewport, locale: "zh-CN" });
    const state = page.locator("tbody td.word > span");
    assert.ok((await state.boundingBox()).height < 30, view);
    await picture(page, `watchers-zh-${view.slice(0, 4)}`);
  }
});

test("Audit does not blame the console for asking who the user is", async () => {
  const visitor = await open("", { signedIn: false });
  await visitor.getByLabel("Password").waitFor();
  const page = await open("audit", { viewport });
  await page.locator("tr", { hasText: "refused before a sign-in" }).first().waitFor();
  await picture(page, "audit-sign-in");
  assert.deepEqual(await page.locator("tr .bad", { hasText: "user name is empty" }).allTextContents(), []);
});

test("a frozen member does not work, and a refusal is called one", async (t) => {
  const page = await open("");
  await sees(page, /^Works\./);
  t.after(() => pids.map((pid) => process.kill(pid, "SIGCONT")));
  process.kill(pids[0], "SIGSTOP");
  await sees(page, "The state of the cluster is not known.");
  process.kill(pids[0], "SIGCONT");
  await sees(page, /^Works\./);

  process.kill(pids[2], "SIGSTOP");
  await page.locator("tr", { hasText: "m3" }).getByText("does not answer").waitFor();
  let sent = 0;
  await page.route("**/member/remove", (route) => {
    sent++; // a real call could remove the member before the others miss the frozen one
    return route.fulfill({ status: 503, json: { code: 14, message: "etcdserver: unhealthy cluster" } });
  });
  await editing(page);
  await press(page, "Actions for m2");
  await press(page, "Remove from the cluster");
  await confirm(page, "Remove m2");
  await sees(page, "Refused: too few members would answer");
  assert.equal(sent, 1);
});
