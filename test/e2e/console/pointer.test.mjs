// No row moves under the pointer, whatever a second writer does.
import assert from "node:assert/strict";
import { after, afterEach, test } from "node:test";
import { base64, browser, call, noErrors, open, picture, put, until } from "./browser.mjs";

afterEach(noErrors);
after(async () => {
  await call("v3/kv/deleterange", { key: base64("aim/"), range_end: base64("aim0") });
  await browser.close();
});

const viewport = { width: 1280, height: 860 };
const holding = (page) => page.getByText("The rows stand still while you point at them.");

// Each write puts a row above the first one.
for (const [name, view, rows] of [
  ["tree", "keys?p=aim/tree/", ".list .row"],
  ["list", "keys?p=aim/list/&view=list", ".list .row"],
  ["timeline", "undo?p=aim/timeline/", ".runs > div > a"],
  ["history", "keys?k=aim/history/m&tab=history", ".panel tbody input"],
  ["events", "live/events?p=aim/events/", "tbody a"],
]) {
  test(`${name}: the rows wait while the pointer is on one, and the page says so`, async () => {
    await put(`aim/${name}/m`, "old");
    const page = await open(view, { viewport });
    const all = page.locator(rows);
    // Events has only the changes after its start.
    if (name === "events") await until(async () => (await put("aim/events/m", "")) && all.count(), "the page follows");
    await all.first().hover();
    const seen = await all.count();
    await put(`aim/${name}/${name === "history" ? "m" : "a"}`, "news");
    await holding(page).waitFor();
    assert.equal(await all.count(), seen);
    await picture(page, `holding-${name}`);
    await page.mouse.move(5, 5);
    await until(async () => (await all.count()) > seen, "the new row comes");
    await holding(page).waitFor({ state: "detached" });
  });
}

test("an answer that is on its way waits, too", async () => {
  for (const [view, path, rows] of [
    ["keys?p=aim/late/tree/", "inspect/tree", ".list .row"],
    ["keys?p=aim/late/list/&view=list", "inspect/keys", ".list .row"],
    ["undo?p=aim/late/timeline/", "undo/runs", ".runs > div > a"],
  ]) {
    const prefix = /p=([^&]+)/.exec(view)[1];
    await put(`${prefix}m`, "");
    const page = await open(view, { viewport });
    await page.locator(rows).waitFor();
    const writeAndAim = async (route) => {
      await put(`${prefix}a`, "");
      await page.locator(rows).hover();
      await route.continue();
    };
    await page.route(`**/${path}`, writeAndAim, { times: 1 });
    await put("aim/elsewhere", "");
    await holding(page).waitFor();
    assert.equal(await page.locator(rows).count(), 1, view);
  }
});

test("the value of a key goes on while the pointer rests in the tree", async () => {
  await put("aim/value/k", "first");
  const page = await open("keys?p=aim/value/", { viewport });
  await page.getByTitle("aim/value/k").click();
  await page.getByText("first").waitFor();
  await put("aim/value/k", "second");
  await page.getByText("second").waitFor();
});

test("a new finding does not move the members", async () => {
  const page = await open("overview", { viewport });
  await page.getByRole("button", { name: "Editing: off" }).click();
  const menu = page.getByRole("button", { name: "Actions for m2" });
  await menu.hover();
  const seen = await menu.boundingBox();
  await page.route("**/inspect/cluster", async (route) => {
    const json = await (await route.fetch()).json();
    return route.fulfill({ json: { ...json, findings: [...(json.findings ?? []), { code: "new", what: "Some news" }] } });
  });
  await holding(page).waitFor();
  assert.equal((await menu.boundingBox()).y, seen.y);
  await page.keyboard.press("Shift");
  await page.getByText("Some news").waitFor();
  await page.unrouteAll({ behavior: "ignoreErrors" });
});
