// The console claims only what it knows, and an action hits what the person has seen.
import assert from "node:assert/strict";
import { after, afterEach, test } from "node:test";
import { base64, browser, call, confirm, editing, fill, get, noErrors, open, picture, pids, put, until } from "./browser.mjs";

const below = (prefix) => ({ key: base64(prefix), range_end: base64(`${prefix}\x7f`) });
const auth = (path, body) => call(`v3/auth/${path}`, body);
const visit = (page, hash) => page.evaluate((hash) => (location.hash = `#/${hash}`), hash);
const sees = (page, text) => page.getByText(text).first().waitFor();
const press = (page, name) => page.getByRole("button", { name, exact: true }).click();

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
    const page = await open("", { signedIn: false, before, locale });
    for (const view of ["live/leases", "locks", `live/leases?id=${id}`, "services", "prefixes", "queues", "keys"]) {
      await visit(page, view);
      await page.locator(`main.${view.split("/")[0]} .empty`, { hasText: text }).waitFor();
    }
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

test("the tree leads to a key beyond its loaded rows", async () => {
  await fill(2000, (i) => [`claims/many/${1000 + i}`, ""]);
  const page = await open("keys?p=claims/many/&k=claims/many/2999");
  await page.getByRole("link", { name: "The open key is further down." }).click();
  await page.getByRole("treeitem", { name: "2999" }).waitFor();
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
