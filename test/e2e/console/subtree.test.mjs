// All keys below a prefix, at a member with the default limits of a request.
import assert from "node:assert/strict";
import { after, afterEach, test } from "node:test";
import { base64, browser, call, confirm, editing, fill, get, noErrors, open, picture, put, until } from "./browser.mjs";

afterEach(noErrors);
after(() => browser.close());

async function menu(page, name) {
  await page.getByRole("button", { name: "Actions for these keys" }).click();
  await page.getByRole("button", { name }).click();
}

async function has(dir, keys) {
  const range = { key: base64(`${dir}/`), range_end: base64(`${dir}0`), count_only: true };
  await until(async () => Number((await call("v3/kv/range", range)).count ?? 0) === keys, `${dir} has ${keys} keys`);
}

test("keys are moved, and deleted after their list was shown", async () => {
  await fill(130, (i) => [`old/${i}`, `value ${i}`]);
  const page = await open("keys?p=old/");
  await editing(page);
  await menu(page, "Move to another prefix");
  await page.getByLabel("New prefix").fill("new/");
  await confirm(page, "Move to another prefix");
  await page.getByTitle("new/0", { exact: true }).waitFor();
  await has("new", 130);
  await has("old", 0);
  assert.equal((await get("new/129")).value.toString(), "value 129");
  await menu(page, "Delete all");
  await page.getByRole("dialog").getByText("new/0").waitFor();
  await picture(page, "delete");
  await confirm(page, "Delete all");
  await has("new", 0);
});

test("a move keeps the bytes of a name with a hidden character", async () => {
  await put("boats/Donau\u00addampf/price", "3");
  const page = await open("keys?p=boats/Donau%C2%ADdampf/");
  await editing(page);
  await menu(page, "Move to another prefix");
  const field = page.getByLabel("New prefix");
  await field.fill((await field.inputValue()).replace("boats", "sale"));
  await confirm(page, "Move to another prefix");
  await has("boats", 0);
  assert.equal((await get("sale/Donau\u00addampf/price")).value.toString(), "3");
});

test("values that do not fit into one request are copied, exported and imported", async () => {
  const values = [Buffer.alloc(300_000, "a"), Buffer.alloc(1_400_000, "b"), Buffer.from([0, 0xff]), Buffer.alloc(0)];
  const complete = async (dir) => {
    await has(dir, values.length);
    for (const [i, value] of values.entries()) assert.ok((await get(`${dir}/${i}`)).value.equals(value), `${dir}/${i}`);
  };
  for (const [i, value] of values.entries()) await put(`from/${i}`, value);
  const page = await open("keys?p=from/");
  await editing(page);
  await menu(page, "Copy to another prefix");
  await page.getByLabel("New prefix").fill("to/");
  await confirm(page, "Copy to another prefix");
  await page.getByTitle("to/0", { exact: true }).waitFor();
  await complete("to");
  await complete("from");

  const [file] = await Promise.all([page.waitForEvent("download"), menu(page, "Export")]);
  await menu(page, "Delete all");
  await confirm(page, "Delete all");
  await has("to", 0);
  await page.reload();
  await page.getByText("No key begins with to/").waitFor();
  await editing(page);
  const [chooser] = await Promise.all([page.waitForEvent("filechooser"), menu(page, "Import")]);
  await chooser.setFiles(await file.path());
  await confirm(page, "Import");
  await complete("to");
});
