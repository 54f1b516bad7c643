// The console's export and import stand in for `cairn dump` and `cairn load`.
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { after, afterEach, test } from "node:test";
import { base64, browser, call, confirm, editing, members, noErrors, open, picture, put } from "./browser.mjs";
import { choose, press } from "./formrows.mjs";

afterEach(noErrors);
after(() => browser.close());

function cairn(command, argument, input) {
  const options = ["--endpoints", members[0], "--cacert", `${process.env.FILES}/ca.pem`, "--user", "root:stone"];
  return spawnSync(process.env.SERVER.split(" ")[0], [command, argument, ...options], { input, encoding: "utf8" });
}

const range = { key: base64("dump/"), range_end: base64("dump0") };

/** takeKeys deletes the keys, and returns what they had. */
async function takeKeys() {
  const { prev_kvs = [] } = await call("v3/kv/deleterange", { ...range, prev_kv: true });
  return prev_kvs.map(({ key, value, lease }) => ({ key, value, lease }));
}

async function offer(page, text) {
  const [chooser] = await Promise.all([page.waitForEvent("filechooser"), choose(page, "Actions for these keys", "Import")]);
  await chooser.setFiles({ name: "keys.jsonl", mimeType: "text/plain", buffer: Buffer.from(text) });
}

test("an export and a dump give the same keys in the import and in load", async () => {
  await put("dump/a", Buffer.from("02b7de6b9f37", "hex")); // its base64 is the word Arfea583
  await put("dump/empty", "");
  await put("dump/lock", "held", (await call("v3/lease/grant", { TTL: 900 })).ID);
  await put("dump/text", "two\r\nlines ");
  const page = await open("keys?p=dump/");
  await editing(page);
  const [download] = await Promise.all([page.waitForEvent("download"), choose(page, "Actions for these keys", "Export")]);
  const files = [readFileSync(await download.path(), "utf8"), cairn("dump", "dump/").stdout];
  const permanent = (await takeKeys()).filter((kv) => !kv.lease);
  assert.equal(permanent.length, 3);

  for (const file of files) {
    assert.equal(cairn("load", "-", file).status, 0);
    assert.deepEqual(await takeKeys(), permanent);
    await offer(page, file);
    await page.getByRole("dialog").getByText("The import leaves out 1 key that had a lease").waitFor();
    await picture(page, "import");
    await confirm(page, "Import");
    await page.getByText("Imported: 3 of 4 keys.").waitFor();
    await page.getByText("Left alone: 1 key (it had a lease").waitFor();
    await press(page, "Close");
    assert.deepEqual(await takeKeys(), permanent);
  }
});

test("what load refuses, or warns of, the import does not take in silence", async () => {
  const line = (name, marks) => `${JSON.stringify({ key: base64(`dump/${name}`), value: base64("x"), ...marks })}\n`;
  const [first, last] = [line("a", { dump_begin: 2 }), line("z", { dump_end: true })];
  const page = await open("keys?p=dump/");
  await editing(page);
  for (const [file, says] of [
    [first.trimEnd(), "cut short"],
    [line("a", { dump_begin: 3 }) + last, "newer"],
    [first + line("b", { value: "true" }) + last, "Line 2 may be plain text"],
    [`${first}{"error":"the dump is incomplete"}`, "Line 2 is not"],
  ]) {
    assert.equal(cairn("load", "-", file).status, 1, file);
    await offer(page, file);
    await page.getByRole("status").getByText(says).waitFor();
    assert.deepEqual(await takeKeys(), []);
  }

  assert.match(cairn("load", "-", line("a")).stderr, /does not tell its encoding/);
  await offer(page, line("a"));
  await page.getByText("dump/a = x").waitFor();
  await picture(page, "import-encoding");
  await confirm(page, "Read it as base64");
  await confirm(page, "Import");
  await page.getByText("Imported: 1 of 1 key.").waitFor();
  assert.equal((await takeKeys()).length, 1);

  const { status, stderr } = cairn("load", "-", first);
  assert.deepEqual([status, /last line/.test(stderr), (await takeKeys()).length], [0, true, 1]);
  await offer(page, first);
  await page.getByRole("dialog").getByText("The first or last line of this dump is missing").waitFor();
});
