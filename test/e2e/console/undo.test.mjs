// The deleted keys of a prefix.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { after, afterEach, test } from "node:test";
import { base64, browser, call, confirm, editing, fill, get, members, noErrors, open, picture, put } from "./browser.mjs";

afterEach(noErrors);
after(() => browser.close());

async function remove(dir) {
  const { header } = await call("v3/kv/deleterange", { key: base64(`${dir}/`), range_end: base64(`${dir}0`) });
  return header.revision;
}

/** paste runs a line of the console in a shell, with --yes. */
function paste(line) {
  const env = {
    CAIRN: process.env.SERVER.split(" ")[0],
    ETCDCTL_ENDPOINTS: members[1],
    ETCDCTL_CACERT: `${process.env.FILES}/ca.pem`,
    ETCDCTL_USER: "root:stone",
  };
  const script = `cairn() { "$CAIRN" "$1" --yes "\${@:2}"; }; ${line}`;
  return execFileSync("/bin/bash", ["--norc", "-c", script], { env, encoding: "utf8" });
}

test("deleted keys come back after a preview, and newer keys stay", async () => {
  await put("shop/old/1", "deleted on purpose");
  await remove("shop/old");
  const alive = (await call("v3/lease/grant", { TTL: 3600 })).ID;
  const ended = (await call("v3/lease/grant", { TTL: 3600 })).ID;
  const binary = Buffer.from("shop/\x00\xff", "latin1");
  await fill(130, (i) => [`shop/prices/${i}`, `{"cents": ${i}}`]);
  await put(binary, binary);
  await put("shop/leader", "m1", alive);
  await put("shop/lock", "m2", ended);
  const mistake = await remove("shop");
  await call("v3/lease/revoke", { ID: ended });
  await put("shop/prices/0", "before the preview");

  const page = await open("keys?p=shop/");
  await editing(page);
  await page.getByRole("button", { name: "Actions for these keys" }).click();
  await page.getByRole("button", { name: "Deleted keys" }).click();
  await page.getByText("come back with their last value: 132.").waitFor();
  await page.getByLabel("Deleted since").selectOption(mistake);
  await page.getByText("come back with their last value: 131.").waitFor();
  await page.getByRole("row", { name: "shop/lock" }).getByText("its lease has ended").waitFor();
  await picture(page, "deleted");
  assert.equal(await get(binary), undefined);

  await put("shop/prices/1", "after the preview");
  await confirm(page, "Bring back");
  await page.getByText("Keys brought back: 130. Left alone: 1").waitFor();
  assert.deepEqual((await get(binary)).value, binary);
  assert.equal((await get("shop/leader")).lease, alive);
  for (const [key, value] of Object.entries({
    "prices/0": "before the preview", "prices/1": "after the preview", "prices/129": '{"cents": 129}',
    lock: undefined, "old/1": undefined,
  })) {
    assert.equal((await get(`shop/${key}`))?.value.toString(), value, key);
  }
  await remove("shop");
});

test("an empty prefix leads to its deleted keys, and says what the list lacks", async () => {
  await put("gone/compacted", "x");
  await call("v3/kv/compaction", { revision: await remove("gone") });
  await fill(10_001, (i) => [`gone/${i}`, "x"]);
  const mistake = await remove("gone");
  const page = await open("keys?p=gone/", { locale: "zh-CN" });
  await page.getByRole("button", { name: "已删除的键" }).click();
  await page.getByText(`cairn undo --at rev:${mistake - 1} gone/`).waitFor();
  await page.getByRole("dialog").getByText("压缩").waitFor();
  assert.ok(await page.getByRole("button", { name: "找回", exact: true }).isDisabled(), "editing is off");
  await picture(page, "deleted-zh");
});

test("the local history has what a compaction has removed", async () => {
  const lease = (await call("v3/lease/grant", { TTL: 3600 })).ID;
  await put("past/k", "first");
  await put("past/k", "second", lease);
  await put("past/object", "k8s:enc:aescbc:v1:key1:x");
  await remove("past");
  await put("later", "x");
  await call("v3/kv/compaction", { revision: await remove("past"), physical: true });

  const history = await open("keys?p=past/&k=past/k&tab=history", { member: members[1] });
  await history.getByRole("row", { name: "first → second" }).getByText("root").waitFor();
  await history.getByRole("row", { name: "deleted" }).getByText("root").waitFor();

  const page = await open("keys?p=past/", { member: members[1] });
  await editing(page);
  await page.getByRole("button", { name: "Deleted keys" }).click();
  const line = await page.getByText(/^cairn undo --at rev:\d+ past/).textContent();
  await confirm(page, "Bring back");
  await page.getByText("Keys brought back: 1.").waitFor();
  assert.equal((await get("past/k")).value.toString(), "second");
  assert.equal((await get("past/k")).lease, lease);
  assert.equal(await get("past/object"), undefined);
  assert.match(paste(line), /Done: 1 key/);
  assert.equal((await get("past/object")).value.toString(), "k8s:enc:aescbc:v1:key1:x");
  await remove("past");
});

test("a shell can run the undo for a prefix with a dash, a quote and other scripts", async () => {
  for (const dir of ["-it's $HOME", "价格's"]) {
    await put(`${dir}/object`, "k8s:enc:x");
    await remove(dir);
    const page = await open(`keys?p=${encodeURIComponent(dir)}/`);
    await page.getByRole("button", { name: "Deleted keys" }).click();
    assert.match(paste(await page.getByText(/^cairn undo /).textContent()), /Done: 1 key/);
    assert.equal((await get(`${dir}/object`)).value.toString(), "k8s:enc:x");
    await remove(dir);
  }
});
