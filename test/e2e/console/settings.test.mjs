// A setting: who uses it, the checks of its format, and a TTL for a new one.
import assert from "node:assert/strict";
import { after, afterEach, test } from "node:test";
import { base64, browser, call, confirm, editing, get, members, noErrors, open, picture, put, send, until } from "./browser.mjs";

afterEach(noErrors);
after(() => browser.close());

test("a key shows the watchers of its prefix, and what they were sent", async (t) => {
  const watch = async (create_request) => {
    const response = await send(`${members[1]}/v3/watch`, { create_request });
    t.after(() => response.destroy());
  };
  await watch({ key: base64("settings/"), range_end: base64("settings0") });
  await put("settings/tax", "19");
  await watch({ key: base64("settings/tax") });
  const page = await open("keys?k=settings/tax&tab=watchers");
  await page.getByRole("row", { name: /^settings\/\* root 127\.0\.0\.1:\d+ m2 .* sent$/ }).waitFor();
  await page.getByRole("row", { name: /^settings\/tax root .* before this watch/ }).waitFor();
  await picture(page, "watchers-of-a-key");
});

test("a user sees of a wider watcher only the part that it may read", async (t) => {
  const auth = (path, body) => call(`v3/auth/${path}`, body);
  await auth("role/add", { name: "shop" });
  await auth("role/grant", { name: "shop", perm: { key: base64("settings/shop/"), range_end: base64("settings/shop0") } });
  await auth("user/add", { name: "shop", password: "flint" });
  await auth("user/grant", { user: "shop", role: "shop" });
  const response = await send(`${members[1]}/v3/watch`, { create_request: { key: base64("secret"), range_end: base64("t") } });
  t.after(() => Promise.all([response.destroy(), auth("user/delete", { name: "shop" }), auth("role/delete", { role: "shop" })]));
  await put("settings/shop/tax", "19");
  const { token } = await auth("authenticate", { name: "shop", password: "flint" });
  const before = `location.host && sessionStorage.setItem("cairn-token", "${token}")`;
  const page = await open("keys?k=settings/shop/tax&tab=watchers", { signedIn: false, before, locale: "zh-CN" });
  await page.getByRole("row", { name: /^settings\/shop\/\* – – m2 .* 已发送/ }).waitFor();
  await picture(page, "watchers-for-a-user");
  assert.doesNotMatch(await page.locator("main").textContent(), /secret/);
});

for (const [format, value, broken] of [
  ["YAML", "name: shop\nport: 80\n", "bad: [1,"],
  ["TOML", '[shop]\nname = "a"\n', "port = = 80"],
  ["XML", "<shop>\n</shop>\n", "<"],
  ["JSON", '{\n"port": 80}\n', ","],
]) {
  test(`broken ${format} is saved only on request`, async () => {
    const key = `settings/${format}`;
    await put(key, value);
    const page = await open(`keys?k=${key}`);
    const scripts = [];
    page.on("response", (r) => r.url().endsWith(".js") && scripts.push(r.text()));
    await editing(page);
    await page.getByRole("button", { name: "Edit", exact: true }).click();
    await page.getByText(new RegExp(`^Valid ${format}`)).waitFor();
    const loaded = (await Promise.all(scripts)).join("");
    assert.equal(loaded.includes("Map keys must be unique"), format === "YAML", "a parser is loaded only when it is needed");
    await page.locator(".cm-merge-b .cm-line span").first().waitFor(); // it is highlighted

    await page.locator(".cm-merge-b .cm-content").press("Control+End");
    await page.keyboard.insertText(broken);
    await page.getByText(`Line 3 is not valid ${format}`).waitFor();
    await picture(page, `editor-${format}`);
    await page.keyboard.press("Control+s");
    await confirm(page, "Cancel");
    assert.equal(String((await get(key)).value), value);
    await page.keyboard.press("Control+s");
    await confirm(page, "Save anyway");
    await until(async () => String((await get(key)).value) === value + broken, "the value is saved");
  });
}

test("a new key gets a TTL, and a refused one leaves no lease", async () => {
  const leases = async () => ((await call("v3/lease/leases")).leases ?? []).map((l) => l.ID);
  await put("settings/taken", "1");
  const before = await leases();
  const page = await open("keys?p=settings/");
  await editing(page);
  await page.getByRole("button", { name: "New key" }).click();
  const dialog = page.getByRole("dialog");
  await dialog.getByLabel("Key", { exact: true }).fill("settings/taken");
  await dialog.getByLabel("Time to live").fill("900");
  await dialog.locator("[type=submit]").click();
  await dialog.getByRole("alert").waitFor();
  assert.deepEqual((await leases()).filter((id) => !before.includes(id)), []);

  await dialog.getByLabel("Key", { exact: true }).fill("settings/new.yaml");
  await dialog.getByLabel("Value").fill("a: [");
  await picture(page, "new-key");
  await dialog.locator("[type=submit]").click();
  await page.getByRole("heading", { name: "Line 1 is not valid YAML" }).waitFor();
  await confirm(page, "Save anyway");
  const { lease } = await until(() => get("settings/new.yaml"), "the key is written");
  assert.equal((await call("v3/lease/timetolive", { ID: lease })).grantedTTL, "900");
  await call("v3/lease/revoke", { ID: lease });
});
