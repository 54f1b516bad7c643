// Lists follow the store at each size, and say what was changed.
import assert from "node:assert/strict";
import { after, afterEach, test } from "node:test";
import { base64, browser, call, fill, noErrors, open, picture, put, until } from "./browser.mjs";

afterEach(noErrors);
after(() => browser.close());

test("a folder that is scrolled to its end follows a deletion", async () => {
  await fill(1000, (i) => [`long/${String(i).padStart(4, "0")}`, "x"]);
  const page = await open("keys?p=long/");
  await until(async () => {
    await page.getByRole("tree").evaluate((e) => (e.scrollTop = e.scrollHeight));
    return page.getByTitle("long/0999").count();
  }, "the last key is shown");
  await call("v3/kv/deleterange", { key: base64("long/0999") });
  await page.getByTitle("long/0999").waitFor({ state: "detached" });
  await page.getByTitle("long/0998").waitFor();
  await call("v3/kv/deleterange", { key: base64("long/"), range_end: base64("long0") });
  await page.getByText("No key begins with long/").waitFor();
});

test("a list asks again if it could not follow a change", async () => {
  await put("patchy/a", "x");
  const page = await open("keys?p=patchy/");
  await page.getByTitle("patchy/a").waitFor();
  await page.route("**/inspect/tree", (route) => route.abort());
  const { header } = await put("patchy/b", "x");
  const hasChange = async (r) => r.url().endsWith("inspect/cluster") && Number((await r.json()).revision) >= Number(header.revision);
  await page.waitForResponse(hasChange);
  await page.waitForEvent("requestfailed");
  await page.unroute("**/inspect/tree");
  await page.getByTitle("patchy/b").waitFor();
});

test("a history gets new versions, and goes back to the first one", async () => {
  await Promise.all(Array.from({ length: 125 }, () => put("diary", "old")));
  const page = await open("keys?k=diary&tab=history");
  const rows = (n) => until(async () => (await page.locator("tbody tr").count()) === n, `${n} versions are shown`);
  await rows(20);
  await put("diary", "new");
  await page.getByText("old → new").waitFor();
  for (const n of [120, 126]) {
    await page.getByRole("button", { name: "Show older ones" }).click();
    await rows(n);
  }
  await page.getByRole("cell", { name: "created" }).waitFor();
});

test("the audit page names the user, the role, the member and the limit of a call", async () => {
  await call("v3/auth/role/add", { name: "auditor" });
  const perm = { permType: "READ", key: base64("books/"), range_end: base64("books0") };
  await call("v3/auth/role/grant", { name: "auditor", perm });
  await call("v3/auth/user/add", { name: "otto", password: "slate" });
  await call("v3/auth/user/grant", { user: "otto", role: "auditor" });
  for (const limit of [{ kind: "prefix", name: base64("books/") }, { kind: "user", name: base64("otto") }]) {
    await call("cairn/v1/limits/set", { ...limit, writesPerSecond: 5 });
    await call("cairn/v1/limits/remove", limit);
  }
  const { ID } = (await call("v3/cluster/member/list")).members.find((m) => m.name === "m2");
  await assert.rejects(call("v3/cluster/member/promote", { ID }));
  await call("v3/auth/user/delete", { name: "otto" });
  await call("v3/auth/role/delete", { role: "auditor" });
  const page = await open("audit?class=admin");
  await until(async () => {
    await page.getByRole("button", { name: "Refresh" }).click(); // a member writes its log in the background
    return page.getByRole("row", { name: "RoleDelete Role auditor" }).count();
  }, "the last call is shown");
  for (const name of [
    "UserGrantRole User otto Role auditor", "RoleGrantPermission Role auditor Permission read grant books/*",
    "Set limit books/*", "Remove limit books/*", "Limits/Set User otto", /MemberPromote.*Member m2/,
  ]) await page.getByRole("row", { name }).first().waitFor();
  assert.equal(await page.locator("td[title]:empty").count(), 0, "each call has a name");
  await picture(page, "audit-admin");
});

test("the search reads escapes, and keeps its choice in view", async () => {
  await fill(60, (i) => [`escape/${String(i).padStart(2, "0")}`, "a \x1b[31m red word"]);
  const page = await open("keys?p=escape/");
  await page.getByRole("button", { name: "Search everywhere" }).click();
  await page.getByRole("dialog").getByRole("searchbox").fill("\\x1b[31m");
  await page.keyboard.press("Tab");
  await page.locator(".hits").getByText("escape/59").waitFor();
  for (let i = 0; i < 30; i++) await page.keyboard.press("ArrowDown");
  const chosen = await page.locator(".hits .active", { hasText: "escape/30" }).boundingBox();
  const list = await page.locator(".hits").boundingBox();
  assert.ok(chosen.y >= list.y && chosen.y + chosen.height <= list.y + list.height + 1);
});
