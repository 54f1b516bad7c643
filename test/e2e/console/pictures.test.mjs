// Makes the pictures of docs/guide/console.md, after some minutes of load:
//
//   TMPDIR=/dev/shm TESTS=pictures test/e2e/console/run.sh
import { after, test } from "node:test";
import { base64, browser, call, leader, members, open, put } from "./browser.mjs";
import { work } from "./data.mjs";

const minutes = Number(process.env.MINUTES ?? 3);
const end = await work();
after(() => {
  end();
  return browser.close();
});

const views = { overview: "overview", keys: "keys?p=app/&k=app/checkout/config", prefixes: "prefixes?by=growth&span=1m" };

const growing = ["registry/pods/shop/job-", "sessions/", "uploads/thumbnails/"];

const pause = (ms) => new Promise((r) => setTimeout(r, ms));

/** clients sends requests to a member, in waves. */
async function clients(member, m, signal) {
  for (let n = 0; !signal.aborted; n++) {
    const wave = (seconds) => 2 + m + Math.sin(Date.now() / 1000 / seconds + 2 * m);
    const key = base64(`registry/leases/node-${n % 50}`);
    const some = (length, path, body) => Array.from({ length }, () => call(path, body, member));
    await Promise.allSettled([
      ...some(3 * wave(17), "v3/kv/put", { key, value: base64("l".repeat(300)) }),
      ...some(8 * wave(29), "v3/kv/range", { key }),
      put(`${growing[m]}${n}`, "p".repeat(600 / (1 + m))), // a new key, so that the page Prefixes shows growth
      pause(500),
    ]);
  }
}

test("pictures", async (t) => {
  const stop = new AbortController();
  t.after(() => stop.abort());
  for (const [m, member] of members.entries()) clients(member, m, stop.signal);
  await pause(minutes * 35_000);
  const old = await leader();
  const next = (await call("v3/cluster/member/list")).members.find((m) => m.name !== old && m.name !== "m3");
  await call("v3/maintenance/transfer-leadership", { targetID: next.ID }, members[old[1] - 1]);
  await pause(minutes * 25_000);
  for (const [name, hash] of Object.entries(views)) {
    const page = await open(hash, { viewport: { width: 1360, height: name === "overview" ? 1010 : 740 } });
    await page.getByText("Connected to").waitFor();
    await page.waitForTimeout(2500);
    if (name === "overview") await page.locator(".u-over").nth(2).hover({ position: { x: 170, y: 40 } });
    await page.screenshot({ path: new URL(`../../../docs/images/console-${name}.png`, import.meta.url).pathname });
    await page.close();
  }
});

test("the picture of the page Undo", async () => {
  const db = (host, pool) => JSON.stringify({ host, port: 5432, pool });
  const remove = (key) => call("v3/kv/deleterange", { key: base64(`shop/${key}`) });
  const settings = { currency: "EUR", db: db("db1", 100), "log-level": "info", maintenance: "on", "routes/cart": "10.0.0.7:80", "routes/pay": "10.0.0.9:80" };
  for (const [key, value] of Object.entries(settings)) await put(`shop/${key}`, value);
  await pause(8000);
  await remove("maintenance");
  await pause(8000);
  for (const key of ["currency", "routes/cart", "routes/pay"]) await remove(key);
  await pause(2000);
  for (const [key, value] of [["db", db("db1", 10)], ["log-level", "debug"], ["banner", "Sale"]]) await put(`shop/${key}`, value);
  const { ID } = await call("v3/lease/grant", { TTL: 600 });
  await call("v3/lock/lock", { name: base64("shop/lock"), lease: ID });
  const page = await open("undo?p=shop/", { viewport: { width: 1360, height: 640 } });
  await page.getByRole("button", { name: "Editing: off" }).click();
  await page.getByRole("link", { name: "3 keys deleted" }).click();
  await page.getByRole("link", { name: "This and all later changes" }).click();
  await page.getByRole("checkbox", { name: "shop/db" }).check();
  await page.screenshot({ path: new URL("../../../docs/images/console-undo.png", import.meta.url).pathname });
});
