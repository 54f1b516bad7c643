// The page of locks and services follows the cluster, and shows a user only what the user may read.
import assert from "node:assert/strict";
import { after, afterEach, test } from "node:test";
import { base64, browser, call, noErrors, open, picture, put } from "./browser.mjs";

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
  await page.getByText("No locks or elections were found.").waitFor();
  await page.getByRole("link", { name: "Services", exact: true }).click();
  await page.getByRole("row", { name: /^services\/shop 10.0.0.5:8080 1\d.min/ }).waitFor();
  await page.getByRole("row", { name: /10.0.0.6:8080/ }).waitFor();
  await picture(page, "services");
});
