// Makes the pictures of docs/guide/console.md, after some minutes of load:
//
//   TMPDIR=/dev/shm TESTS=pictures test/e2e/console/run.sh
import { after, test } from "node:test";
import { base64, browser, call, leader, members, open } from "./browser.mjs";
import { work } from "./data.mjs";

const minutes = Number(process.env.MINUTES ?? 3);
const end = await work();
after(() => {
  end();
  return browser.close();
});

const views = { overview: "overview", keys: "keys?p=app/&k=app/checkout/config", prefixes: "prefixes?span=1m" };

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
