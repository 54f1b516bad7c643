// Slips that people make: the console does what it shows, or it says why not.
import assert from "node:assert/strict";
import { after, afterEach, test } from "node:test";
import { base64, browser, call, confirm, editing, get, noErrors, open, picture, put, until } from "./browser.mjs";
import { auth, choose, limitOf, press, v2 } from "./formrows.mjs";

afterEach(noErrors);
after(() => browser.close());

async function atWork(hash) {
  const page = await open(hash);
  await editing(page);
  return page;
}

const save = (page) => page.locator("form [type=submit]").click();
const isClosed = (page) => page.locator("form").waitFor({ state: "detached" });
const sees = (page, text) => page.getByText(text).first().waitFor();
const visit = (page, name) => page.getByRole("link", { name, exact: true }).click();
const subtreeMenu = "Actions for these keys";

test("a size takes its unit, and a doubtful limit needs a second look", async (t) => {
  await put("sized/a", "x".repeat(3000));
  t.after(() => call("cairn/v1/limits/remove", { kind: "prefix", name: base64("sized/") }));
  const page = await atWork("limits?p=sized/");
  const field = page.getByLabel("Size, for a prefix");
  for (const [text, says] of [["1,5GB", '"1,5GB" is not understood'], ["0", "at least 1"], ["50", "has 3.0 kB already"]]) {
    await field.fill(text);
    await save(page);
    await sees(page, says);
  }
  await confirm(page, "Cancel");
  assert.equal(await limitOf("sized/"), undefined);
  await field.clear();
  await field.pressSequentially("50MB");
  await sees(page, "50,000,000 bytes");
  await save(page);
  await isClosed(page);
  assert.equal((await limitOf("sized/")).maxBytes, 50e6);

  await press(page, "Set a limit");
  await page.getByRole("dialog").getByRole("combobox").selectOption("user");
  await page.getByLabel("Name").fill("nobody");
  await page.getByLabel("Writes per second").fill("5");
  await save(page);
  await sees(page, "No user has the name nobody.");
});

test("Back asks before it drops a form, and closes one without text", async () => {
  await put("back/a", "1");
  const page = await atWork("limits");
  await visit(page, "Keys");
  await press(page, "New key");
  await page.getByLabel("Key", { exact: true }).fill("back/new");
  await page.getByLabel("Time to live").pressSequentially("5m");
  await save(page);
  await sees(page, '"5m" is not understood');
  for (let i = 0; i < 2; i++) {
    await page.evaluate(() => new Promise((went) => {
      addEventListener("hashchange", () => went());
      history.back();
    }));
    await sees(page, "What you have typed is not saved.");
    assert.ok(page.url().endsWith("#/keys"));
  }
  assert.equal(await page.getByLabel("Key", { exact: true }).inputValue(), "back/new");
  await press(page, "Drop it");
  await page.locator("main.limits").waitFor();

  await visit(page, "Keys");
  await choose(page, subtreeMenu, "Delete all");
  await page.getByRole("dialog").waitFor();
  await page.goBack();
  await page.locator("main.limits").waitFor();
  await visit(page, "Keys");
  await page.getByRole("treeitem").first().waitFor();
  assert.equal(await page.getByRole("dialog").count(), 0);
});

test("the actions apply to the highlighted folder", async () => {
  const { ID } = await call("v3/lease/grant", { TTL: 900 });
  await Promise.all([put("chosen/config/a", "1"), put("chosen/config/b", "2", ID), put("chosen/x/a", "3"), put("chosen/y/a", "4")]);
  const page = await atWork("keys?p=chosen/");
  await page.getByRole("treeitem").getByText("config/").click();
  await choose(page, subtreeMenu, "Export");
  await sees(page, "2 keys exported. The import leaves out 1 key that had a lease");
  await press(page, "New key");
  assert.equal(await page.getByLabel("Key", { exact: true }).inputValue(), "chosen/config/");
  await press(page, "Cancel");
  await choose(page, subtreeMenu, "Delete all");
  await sees(page, "Delete all: chosen/config/");
  await sees(page, "chosen/config/b");
  await confirm(page, "Delete all");
  await sees(page, "Deleted: 2 of 2 keys.");
  assert.ok(await get("chosen/x/a"));

  await page.getByRole("treeitem").getByText("x/").click();
  await picture(page, "chosen-folder");
  await press(page, "chosen/x/ ✕");
  await choose(page, subtreeMenu, "Delete all");
  await page.getByRole("heading", { name: "Delete all: chosen/", exact: true }).waitFor();
});

test("a copy goes on after a compaction", async () => {
  await put("aged/a", "1");
  const page = await atWork("keys?p=aged/");
  await choose(page, subtreeMenu, "Copy to another prefix");
  await page.getByRole("dialog").getByText("aged/a").waitFor();
  await page.getByLabel("New prefix").fill("aged-copy/");
  // A real compaction would take the history from the other tests.
  const json = { code: 11, message: "etcdserver: mvcc: required revision has been compacted" };
  await page.route("**/v3/kv/range", (route) => route.fulfill({ status: 400, json }), { times: 1 });
  await put("aged/b", "2");
  await save(page);
  await sees(page, "A compaction has removed the revision");
  await save(page);
  await sees(page, "Copied: 2 of 2 keys.");
});

test("no role is preselected, and the list of users follows changes", async (t) => {
  const page = await atWork("access/users");
  await page.getByRole("row", { name: /^root/ }).waitFor();
  await auth("role/add", { name: "late" });
  await auth("user/add", { name: "late", password: "x" });
  t.after(() => Promise.all([auth("user/delete", { name: "late" }), auth("role/delete", { role: "late" })]));
  await choose(page, "Actions for late", "Give a role");
  await save(page);
  assert.equal(await page.locator("dialog select:invalid").inputValue(), "");
  await press(page, "Cancel");

  await press(page, "Add a user");
  await page.getByLabel("User", { exact: true }).fill("late ");
  await page.getByLabel("Password").fill("x");
  await page.getByLabel("Type it again").fill("x");
  await save(page);
  await sees(page, "The name has a space at one end");
  await press(page, "Cancel");
  await press(page, "Drop it");

  await press(page, "Take root from root");
  await confirm(page, "Take away");
  await sees(page, "the user root and its role root must stay");
});

test("a new permission only reads, unless the user chooses more", async (t) => {
  await auth("role/add", { name: "careful" });
  t.after(() => auth("role/delete", { role: "careful" }));
  const page = await atWork("access/roles");
  await choose(page, "Actions for careful", "Allow keys");
  assert.equal(await page.locator("dialog select").inputValue(), "READ");
});

test("the page Roles says how many it leaves out", async () => {
  const page = await open("access");
  const roles = Array.from({ length: 503 }, (_, i) => `r${i}`);
  await page.evaluate((roles) => {
    const real = fetch;
    window.fetch = async (url, init) => (url.includes("auth/role/") ? Response.json({ roles }) : real(url, init));
  }, roles);
  await visit(page, "Roles");
  await sees(page, "3 more");
});

test("the search finds a backslash as text and as an escape", async () => {
  await Promise.all([put("slash/json", String.raw`"C:\\data \u5317"`), put("slash/plain", String.raw`C:\data 北`)]);
  const page = await open("keys?p=slash/");
  await page.getByRole("button", { name: "Search everywhere" }).click();
  for (const text of [String.raw`C:\\data`, String.raw`\u5317`]) {
    await page.getByRole("searchbox", { name: "Search everywhere" }).fill(text);
    await page.keyboard.press("Tab");
    await until(async () => (await page.locator(".hits .excerpt").count()) === 2, `both values match ${text}`);
  }
});

test("a page that has lost its member knows no state", async () => {
  const page = await open("overview");
  await sees(page, /^Works\./);
  await page.route("**/inspect/*", (route) => route.abort());
  await sees(page, "The state of the cluster is not known.");
  await page.getByRole("row", { name: /^m1 \(here\) does not answer/ }).waitFor();
  assert.doesNotMatch(await page.locator("main").innerText(), /Works\.|Healthy|tolerates/);
  await page.unroute("**/inspect/*");
  await sees(page, /^Works\./);
});

test("growth names the span that the member has measured, by the member's clock", async () => {
  await put("grown/a", "1");
  const page = await open("prefixes?p=nothing/");
  await sees(page, "No key begins with nothing/");
  await page.route("**/inspect/tree", async (route) => {
    const response = await route.fetch();
    assert.ok(response.headers().date);
    const json = { ...(await response.json()), sizes_since: "1000000000" };
    await route.fulfill({ json, headers: { Date: new Date(1_000_000_037_000).toUTCString() } });
  });
  await page.evaluate(() => (location.hash = "#/prefixes?p=grown/&span=1m"));
  await page.getByRole("columnheader", { name: "Growth 37 s" }).waitFor();
});

test("Ctrl S saves a v2 key, and a hidden one is shown", async (t) => {
  t.after(() => v2("DELETE", "_hidden"));
  const page = await atWork("keys?v=2");
  await press(page, "New key");
  await page.getByLabel("Key", { exact: true }).fill("/_hidden");
  await sees(page, "hides names that begin with _");
  await page.getByRole("textbox", { name: "Value" }).fill("one");
  await page.keyboard.press("Control+S");
  await press(page, "Edit");
  await page.getByRole("dialog").getByRole("textbox", { name: "Value" }).fill("two");
  await page.keyboard.press("Control+S");
  await isClosed(page);
  assert.equal((await v2("GET", "_hidden")).node.value, "two");
});

test("the page Audit skips no line of a busy second", async () => {
  const puts = 1200;
  await Promise.all(Array.from({ length: 40 }, async (_, i) => {
    for (let j = 0; j < puts / 40; j++) await put(`audited/${i}-${j}`, "");
  }));
  const page = await open("audit?p=audited/");
  const older = page.getByRole("button", { name: "Show older ones" });
  const seen = new Set();
  for (let shown = []; ; await older.click()) {
    const before = String(shown);
    await until(async () => {
      shown = await page.locator("td a.key").allTextContents();
      return shown.length > 0 && String(shown) !== before;
    }, "other lines");
    for (const key of shown) seen.add(key);
    if ((await older.count()) === 0) break;
    assert.doesNotMatch(page.url(), /to=\d+$/, "a whole second may have more lines than a page");
  }
  assert.equal(seen.size, puts);
});
