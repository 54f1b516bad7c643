// The page of locks and services follows the cluster, and shows a user only what the user may read.
import assert from "node:assert/strict";
import { after, afterEach, test } from "node:test";
import { base64, browser, call, confirm, editing, get, members, noErrors, open, picture, put, send } from "./browser.mjs";

const leases = new Set();
const revoke = (ID) => leases.delete(ID) && call("v3/lease/revoke", { ID });

async function join(name, value = "", radix = 16) {
  const { ID } = await call("v3/lease/grant", { TTL: 900 });
  leases.add(ID);
  await put(`${name}/${BigInt(ID).toString(radix)}`, value, ID);
  return ID;
}

afterEach(noErrors);
after(async () => {
  for (const id of leases) await revoke(id);
  await browser.close();
});

const leading = await join("election/scheduler", "node-1", 10);
await join("election/scheduler", "<img src=x onerror=alert(1)>");
for (let i = 0; i < 10; i++) await join("jobs/report");
for (const Addr of ["10.0.0.5:8080", "10.0.0.6:8080"]) await join("services/shop", JSON.stringify({ Addr }));

test("holders, waiters in order, and the next leader", async () => {
  const page = await open("locks");
  await page.getByRole("row", { name: /^election\/scheduler Leader node-1 \d+ 1\d.min/ }).waitFor();
  await page.getByRole("row", { name: /Waiter 1 <img/ }).waitFor();
  await picture(page, "locks");
  await revoke(leading);
  await page.getByRole("row", { name: /^election\/scheduler Leader <img/ }).waitFor();
  await page.getByRole("link", { name: "2 more" }).click();
  await page.getByText("Waiter 9").waitFor();
  const tokens = (await page.locator(".groups td:nth-child(4)").allTextContents()).map(Number);
  assert.equal(tokens.length, 10);
  assert.deepEqual(tokens, tokens.toSorted((a, b) => a - b));
});

test("a user sees its services, and no locks of others", async (t) => {
  const auth = (path, body) => call(`v3/auth/${path}`, body);
  await auth("role/add", { name: "finder" });
  await auth("role/grant", { name: "finder", perm: { key: base64("services/"), range_end: base64("services0") } });
  await auth("user/add", { name: "finder", password: "flint" });
  await auth("user/grant", { user: "finder", role: "finder" });
  t.after(() => Promise.all([auth("user/delete", { name: "finder" }), auth("role/delete", { role: "finder" })]));
  const { token } = await auth("authenticate", { name: "finder", password: "flint" });
  const before = `location.host && sessionStorage.setItem("cairn-token", "${token}")`;
  const page = await open("locks", { signedIn: false, before });
  await page.getByText("Nothing was found in the keys that you may read.").waitFor();
  await page.getByRole("link", { name: "Services", exact: true }).click();
  await page.getByRole("row", { name: /^services\/shop 10.0.0.5:8080 not known endpoints 1\d.min/ }).waitFor();
  await page.getByRole("row", { name: /10.0.0.6:8080/ }).waitFor();
  await page.getByText("instances or their states may be missing").waitFor();
  await picture(page, "services");
});

/** watch watches one key at another member than the one that serves the console. */
async function watch(t, key, filters) {
  const response = await send(`${members[1]}/v3/watch`, { create_request: { key: base64(key), filters } });
  t.after(() => response.destroy());
}

test("keys that fit an election and a service", async (t) => {
  const id = await join("order.rpc", "10.0.0.7:8080", 10);
  const page = await open("locks?p=order.rpc/");
  await page.getByRole("row", { name: /^order.rpc not known 10.0.0.7:8080/ }).waitFor();
  await picture(page, "locks-either");
  await page.getByRole("link", { name: "Show as a service" }).click();
  await page.getByRole("row", { name: /^order.rpc 10.0.0.7:8080 Registered go-zero/ }).waitFor();
  await watch(t, `order.rpc/${id}`, ["NOPUT"]); // as go-zero does
  await page.getByText("These keys fit both").waitFor({ state: "detached" });
  await page.getByRole("link", { name: "Locks", exact: true }).click();
  await page.getByRole("row", { name: /^jobs\/report/ }).waitFor();
  assert.equal(await page.getByText("order.rpc").count(), 0);
});

test("a filter makes no instance the only one, and a reader is offered no change", async (t) => {
  const { ID } = await call("v3/lease/grant", { TTL: 900 });
  t.after(() => call("v3/lease/revoke", { ID }));
  for (const Addr of ["10.0.1.1:80", "10.0.1.2:80"]) await put(`pools/mail/${Addr}`, JSON.stringify({ Addr }), ID);
  await watch(t, "pools/mail/10.0.1.1:80/drained");
  const page = await open("services?p=pools/mail/10.0.1.1");
  await editing(page);
  await page.getByRole("button", { name: "Drain" }).click();
  assert.doesNotMatch(await page.getByRole("dialog").textContent(), /only instance/);

  const auth = (path, body) => call(`v3/auth/${path}`, body);
  await auth("role/add", { name: "looker" });
  await auth("role/grant", { name: "looker", perm: { key: base64("pools/"), range_end: base64("pools0") } });
  await auth("user/add", { name: "looker", password: "flint" });
  await auth("user/grant", { user: "looker", role: "looker" });
  t.after(() => Promise.all([auth("user/delete", { name: "looker" }), auth("role/delete", { role: "looker" })]));
  const { token } = await auth("authenticate", { name: "looker", password: "flint" });
  const before = `location.host && sessionStorage.setItem("cairn-token", "${token}")`;
  const reader = await open("services", { signedIn: false, before });
  await editing(reader);
  const key = "keys?p=pools/&k=pools/mail/10.0.1.1:80";
  for (const [view, shown] of [["services", "10.0.1.2"], ["live/leases", "pools/mail"], [key, "Addr"]]) {
    await reader.evaluate((view) => (location.hash = `#/${view}`), view);
    await reader.locator("main tr, .value", { hasText: shown }).first().waitFor();
    const offered = await reader.locator("main button").allTextContents();
    for (const menu of await reader.locator("main .menu").all()) {
      await menu.getByRole("button").click();
      offered.push(...(await menu.locator(".items button").allTextContents()));
      await reader.keyboard.press("Escape");
    }
    assert.doesNotMatch(offered.join(), /Drain|End it|Edit|New key|Delete|Import|another prefix|Replace/, view);
  }
});

test("an instance is drained and restored", async (t) => {
  const { ID } = await call("v3/lease/grant", { TTL: 900 });
  leases.add(ID);
  const mark = "services/cart/10.0.0.8:80/drained";
  await put("services/cart/10.0.0.8:80", '{"Addr":"10.0.0.8:80","Metadata":{"zone":"<b>"}}', ID);
  await watch(t, mark); // as package registry does
  const page = await open("locks/services?p=services/");
  await page.getByText("zone=<b>").waitFor();
  await editing(page);
  await page.getByRole("button", { name: "Drain" }).click(); // no other instance would notice a mark
  await page.getByText("This is the only instance.").waitFor();
  await confirm(page, "Drain");
  await page.getByText("still registered").waitFor();
  await revoke(ID);
  await page.getByRole("row", { name: "services/cart 10.0.0.8:80 Drained" }).waitFor();
  await picture(page, "services-drained");
  await page.getByRole("button", { name: "Restore" }).click();
  await confirm(page, "Restore");
  await page.getByText("10.0.0.8:80").first().waitFor({ state: "detached" });
  assert.equal(await get(mark), undefined);

  await put("services/cart/10.0.0.8:81/drained", "");
  await page.getByRole("row", { name: "10.0.0.8:81 No running instance" }).waitFor();
  await call("v3/kv/deleterange", { key: base64("services/cart/10.0.0.8:81/drained") });
});
