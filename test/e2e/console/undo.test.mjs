// The page Undo, and the buttons that bring back one key.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { after, afterEach, test } from "node:test";
import { base64, browser, call, confirm, editing, fill, get, members, noErrors, open, picture, put, until } from "./browser.mjs";

afterEach(noErrors);
after(() => browser.close());

async function remove(dir) {
  const { header } = await call("v3/kv/deleterange", { key: base64(`${dir}/`), range_end: base64(`${dir}0`) });
  return header.revision;
}

/** paste runs a line of the console in a shell, with --yes. */
function paste(line) {
  assert.ok(line.includes(`--endpoints ${members[0]} `), `${line} would change the cluster at localhost`);
  const env = {
    CAIRN: process.env.SERVER.split(" ")[0],
    ETCDCTL_CACERT: `${process.env.FILES}/ca.pem`,
    ETCDCTL_USER: "root:stone",
  };
  const script = `cairn() { "$CAIRN" "$1" --yes "\${@:2}"; }; ${line}`;
  return execFileSync("/bin/bash", ["--norc", "-c", script], { env, encoding: "utf8" });
}

const value = async (key) => (await get(key))?.value.toString();
const newLease = async () => (await call("v3/lease/grant", { TTL: 3600 })).ID;
const row = (page, name) => page.getByRole("row", { name });
const press = (page, name) => page.getByRole("button", { name, exact: true }).click();
const putOf = (key, value) => ({ request_put: { key: base64(key), value: base64(value) } });
const deletionOf = (key) => ({ request_delete_range: { key: base64(key) } });
const commit = async (...success) => (await call("v3/kv/txn", { success })).header.revision;
const titles = (page) => page.locator(".runs b").allInnerTexts();

async function lock(name, lease) {
  const { key } = await call("v3/lock/lock", { name: base64(name), lease });
  return Buffer.from(key, "base64").toString();
}

async function apply(page, result) {
  await press(page, "Apply");
  await confirm(page, "Apply");
  await page.getByText(result).waitFor();
}

async function choose(page, moment) {
  await page.getByLabel("Or a time, or a revision").fill(moment);
  await press(page, "Show");
}

test("a restricted user undoes her Delete all, and then the undo", async () => {
  const perm = { permType: "READWRITE", key: base64("routes/"), range_end: base64("routes0") };
  await call("v3/auth/role/add", { name: "router" });
  await call("v3/auth/role/grant", { name: "router", perm });
  await call("v3/auth/user/add", { name: "eve", password: "pebble" });
  await call("v3/auth/user/grant", { user: "eve", role: "router" });
  await put("routes/old/1", "deleted on purpose");
  await remove("routes/old");
  await fill(200, (i) => [`routes/${i}`, `{"to":"10.0.0.${i}"}`]);

  const page = await open("undo", { signedIn: false });
  await page.getByRole("dialog").getByLabel("User").fill("eve");
  await page.getByLabel("Password").fill("pebble");
  await press(page, "Sign in");
  await page.getByRole("link", { name: "routes/", exact: true }).waitFor();
  await picture(page, "undo-restricted");
  await page.goto(page.url().replace(/#.*/, "#/keys?p=routes/"));
  await editing(page);
  await press(page, "Actions for these keys");
  await press(page, "Delete all");
  await confirm(page, "Delete all");
  await press(page, "Undo");
  await page.locator(".runs [aria-current]", { hasText: /200 keys deleted.*\d\d:\d\d:\d\d · eve/ }).waitFor();
  await page.getByRole("checkbox", { name: "routes/0", exact: true }).uncheck();
  await page.getByText("199 keys to bring back.").waitFor();
  await page.locator(".runs a", { hasText: /1 key deleted.*another user/ }).waitFor();
  await page.getByText("Only root sees the names of other users.").waitFor();
  await picture(page, "undo-run");
  assert.equal(await get("routes/199"), undefined);

  await put("routes/1", "after the preview");
  await apply(page, /Undone: 198 of 199 keys.*somebody has changed it since/);
  await row(page, "routes/1").getByText("somebody has changed it since").waitFor();
  await page.getByText("No key is ticked.").waitFor();
  await picture(page, "undo-done");
  const state = () => Promise.all(["0", "1", "199", "old/1"].map((key) => value(`routes/${key}`)));
  assert.deepEqual(await state(), [undefined, "after the preview", '{"to":"10.0.0.199"}', undefined]);

  await page.getByRole("link", { name: "Take this undo back" }).click();
  await page.getByText("198 keys to delete.").waitFor();
  await apply(page, "Undone: 198 of 198 keys.");
  assert.deepEqual(await state(), [undefined, "after the preview", undefined, undefined]);
});

test("a moment shows what was added, changed and deleted, and leaves locks alone", async () => {
  const [alive, ended] = [await newLease(), await newLease()];
  const binary = Buffer.from("shop/a/\x00\xff<img src=x onerror=alert(1)>", "latin1");
  await put(binary, binary);
  await put("shop/a/session", "m1", alive);
  await put("shop/a/expired", "m2", ended);
  await put("shop/db", '{"host":"db1.internal","port":5432,"pool":10}');
  const mistake = await remove("shop/a");
  await call("v3/lease/revoke", { ID: ended });
  await commit(putOf("shop/db", '{"host":"db1.internal","port":5432,"pool":100}'), putOf("shop/new ", "x"));
  const held = await lock("shop/lock", await newLease());

  const page = await open("undo?p=none/");
  await page.getByLabel("Begins with").fill("shop/");
  for (const _ of [1, 2]) await page.waitForResponse(/inspect\/cluster/); // a new report must not clear the field
  await page.keyboard.press("Enter");
  await page.getByText("1 key to reset. 1 key to delete.").waitFor();
  await choose(page, "yesterday");
  await page.getByRole("alert").getByText("Type a past time").waitFor();
  await choose(page, "2020-01-01 10:00");
  await page.getByRole("alert").getByText(/rev:\d+/).waitFor();
  await choose(page, `rev:${mistake - 1}`);
  await page.getByText("2 keys to bring back. 2 keys left alone.").waitFor();
  await row(page, "shop/db").getByText("pool: 100 → 10").waitFor();
  await row(page, "shop/new\\x20").getByText("delete it").waitFor();
  await row(page, held).getByText("belongs to a lock").waitFor();
  assert.ok(await row(page, "its lease has ended").getByRole("checkbox").isDisabled());
  assert.ok(await page.getByRole("button", { name: "Apply" }).isDisabled(), "editing is off");
  await picture(page, "undo-moment");
  await row(page, "shop/db").getByRole("button", { name: "Compare" }).click();
  await page.locator(".cm-merge-a", { hasText: '"pool": 100' }).waitFor();
  await picture(page, "undo-compare");
  await press(page, "Close");

  await editing(page);
  await page.getByLabel("Tick all").check();
  await apply(page, "Undone: 4 of 4 keys.");
  assert.deepEqual((await get(binary)).value, binary);
  assert.equal((await get("shop/a/session")).lease, alive);
  assert.match(await value("shop/db"), /"pool":10}/);
  assert.deepEqual([await value("shop/new "), await value("shop/a/expired"), await value(held)], [undefined, undefined, ""]);

  await row(page, held).getByRole("checkbox").check();
  await press(page, "Apply");
  await page.getByText("A lock may get two holders").waitFor();
  await confirm(page, "Apply");
  await page.getByText("Undone: 1 of 1 key.").waitFor();
  assert.equal(await get(held), undefined);
  await remove("shop");
});

test("a time between two close writes gives the first one, or a warning", async () => {
  await put("close/k", "older");
  const { header } = await put("close/k", "good");
  const time = new Date(Date.now() + 1).toISOString().slice(0, -1);
  await until(() => Date.now() > Date.parse(`${time}Z`), "the time has passed");
  await put("close/k", "bad");
  const page = await open("undo?p=close/", { timezoneId: "UTC" });
  await choose(page, time);
  const exact = page.getByText(`All changes after revision ${header.revision}`);
  await page.getByText("Keys changed very close to this time.").or(exact).first().waitFor();
  await page.clock.setFixedTime(Date.now() + 600_000);
  await choose(page, time);
  await page.getByText(/Your clock differs from the member's by \d+ min/).waitFor();
  await picture(page, "undo-time");
});

test("an undo of one side of a move says so before it writes", async () => {
  await put("moved-from/a", "1");
  const success = [
    { request_put: { key: base64("moved-to/a"), value: base64("1") } },
    { request_delete_range: { key: base64("moved-from/a") } },
  ];
  const { header } = await call("v3/kv/txn", { success });
  const page = await open("undo?p=moved-to/");
  await choose(page, String(BigInt(header.revision) - 1n));
  await page.getByText(/only a part of a change.*moved-from\/a/).waitFor();
  paste(await page.getByText(/^cairn undo .*moved-from\/$/).innerText());
  assert.equal(await value("moved-from/a"), "1");
});

test("each change has its row and its counts, and the newest is chosen", async () => {
  await commit(...["a", "b", "c", "d"].map((key) => putOf(`rows/${key}`, "1")));
  await commit(...["a", "b", "c", "e", "f"].map((key) => putOf(`rows/${key}`, "2")), deletionOf("rows/d"));
  await commit(putOf("rows/a", "3"), putOf("rows/b", "3"));
  await commit(putOf("rows/e", "3"), putOf("rows/f", "3"));
  await put("rows/new", "1");
  await put("rows/mails.taken/queue.taken/attempts/0000000000000000000", '{"version":1}'); // it is a queue
  await put("rows/mails/1799155200418230114", "a task");
  await put("rows/web/10.0.0.1:80", "10.0.0.1:80", await newLease());
  await lock("rows/lock", await newLease());
  const page = await open("undo?p=rows/");
  await page.locator(".runs [aria-current]", { hasText: /1 key added.*rows\/new/ }).waitFor();
  const mixed = "1 key deleted, 3 keys changed, 2 keys added";
  assert.deepEqual(await titles(page), ["1 key added", "2 keys changed", "2 keys changed", mixed, "4 keys added"]);
  await editing(page);
  await page.getByRole("link", { name: "2 keys changed" }).first().click();
  await page.getByText("2 keys to reset.").waitFor();
  await picture(page, "undo-rows");
  await apply(page, "Undone: 2 of 2 keys.");
  assert.deepEqual([await value("rows/a"), await value("rows/e")], ["3", "2"]);

  const chinese = await open("undo?p=rows/", { locale: "zh-CN" });
  await chinese.getByRole("link", { name: "删除了 1 个键，修改了 3 个键，新增了 2 个键" }).click();
  await chinese.getByRole("row", { name: "rows/d" }).waitFor();
  await picture(chinese, "undo-rows-zh");
});

test("one revision of a loop of deletions can be undone", async () => {
  await fill(14, (i) => [`loop/${i}`, "good"]);
  const revisions = [];
  for (let i = 0; i < 14; i++) revisions.push(Number(await commit(deletionOf(`loop/${i}`))));
  const only = (i) => page.getByRole("link", { name: `Only revision ${revisions[i]}` });
  // A member would part the loop at a pause. TestTheRowOfALoop has the form of this row.
  const deleted = (keys) => ({ added: 0, changed: 0, deleted: keys });
  const parts = revisions.map((revision, i) => ({ ...deleted(1), revision, prefix: base64(`loop/${i}`) }));
  const loop = {
    ...deleted(14), first: revisions[0], last: revisions[13], revisions: revisions.join(), time: 0, user: "root",
    keys: 14, key: base64("loop/0"), folder: base64("loop/"), subjects: [], requests: 14, parts: parts.reverse().slice(0, 10),
  };
  const page = await open("keys?p=loop/");
  await page.route("**/ui/undo/runs", (r) => r.fulfill({ json: { runs: [loop], after: 1, more: false, offered: loop.revisions } }));
  await page.goto(page.url().replace(/#.*/, "#/undo?p=loop/"));
  await editing(page);
  await page.getByText("Choose one of its 14 requests").click();
  await only(12).click();
  await page.getByText("1 key to bring back.").waitFor();
  await picture(page, "undo-loop");
  await apply(page, "Undone: 1 of 1 key.");
  await page.getByLabel("Or a time, or a revision").fill(String(revisions[0]));
  await only(0).click();
  await row(page, "loop/0").waitFor();
  await apply(page, "Undone: 1 of 1 key.");
  assert.deepEqual(await Promise.all([0, 1, 12, 13].map((i) => value(`loop/${i}`))), ["good", undefined, "good", undefined]);
});

test("the puts of a script are one row each, and a person chooses several", async () => {
  await fill(4, (i) => [`script/${i}`, "good"]);
  const revisions = [];
  for (let i = 0; i < 4; i++) revisions.push(Number(await commit(putOf(`script/${i}`, "bad"))));
  const page = await open("undo?p=script/");
  await editing(page);
  const box = (i) => page.getByLabel(`Undo the change from revision ${revisions[i]}`);
  await page.getByText("1 key to reset.").waitFor();
  await box(3).click();
  await page.getByText("Choose a change on the timeline").waitFor();
  await box(0).click();
  await page.getByText("1 key to reset.").waitFor();
  await box(2).click();
  await page.getByText("2 keys to reset.").waitFor();
  await picture(page, "undo-several");
  await apply(page, "Undone: 2 of 2 keys.");
  assert.deepEqual(Object.values(await keysBelow("script/")), ["good", "bad", "good", "bad"]);
  await choose(page, `${revisions[0]}-${revisions[3]}`);
  await page.getByText("2 keys to reset.").waitFor();
});

async function keysBelow(prefix) {
  const { kvs = [] } = await call("v3/kv/range", { key: base64(prefix), range_end: base64(`${prefix}\x7f`) });
  return Object.fromEntries(kvs.map((kv) => [atob(kv.key), atob(kv.value ?? "")]));
}

/** move moves a prefix in the console. between runs before each of its requests. */
async function move(from, to, between = async () => {}) {
  const page = await open(`keys?p=${from}`);
  await page.route("**/v3/kv/txn", (r) => between().then(() => r.continue()));
  await editing(page);
  await press(page, "Actions for these keys");
  await press(page, "Move to another prefix");
  await page.getByLabel("New prefix").fill(to);
  await confirm(page, "Move to another prefix");
  await page.getByText(/Moved: ([\d,]+) of \1 /).waitFor();
  return page;
}

test("the undo of one side of a Move keeps the values, and leads to both sides", async () => {
  await fill(130, (i) => [`live/${i}`, "x"]);
  await move("live/", "oops/");
  const undo = await open("undo?p=oops/");
  await editing(undo);
  await undo.getByText(/only a part of a change.*live\//).waitFor();
  await undo.getByText("No key is ticked. 130 keys left alone.").waitFor();
  await picture(undo, "undo-move");
  await undo.getByRole("link", { name: "Preview both sides of the change" }).click();
  await undo.getByText("130 keys to bring back. 130 keys to delete.").waitFor();
  await apply(undo, "Undone: 260 of 260 keys.");
  assert.deepEqual([await value("live/7"), await value("oops/7")], ["x", undefined]);
});

test("the undo of a Move leaves the keys that a program has put meanwhile", async () => {
  await fill(1000, (i) => [`sd/config/${i}`, `${i}`]);
  const want = await keysBelow("sd/");
  let n = 0;
  const order = async () => {
    want[`sd/orders/${++n}`] = "paid";
    await put(`sd/orders/${n}`, "paid");
  };
  await move("sd/config/", "sd/settings/", order);
  for (let i = 0; i < 30; i++) await order();
  const page = await open("undo?p=sd/");
  await editing(page);
  await page.getByRole("link", { name: /1,000 keys deleted, 1,000 keys added.*move/ }).click();
  await page.getByText("1,000 keys to bring back. 1,000 keys to delete.").waitFor();
  await picture(page, "undo-move-beside");
  await apply(page, "Undone: 2,000 of 2,000 keys.");
  assert.deepEqual(await keysBelow("sd/"), want);
  await page.getByRole("link", { name: /1,000 keys deleted, 1,000 keys added.*undo/ }).waitFor();
});

const pause = () => new Promise((go) => setTimeout(go, 1700));
for (const [name, from, to, pairs, between] of [
  ["with a large value", "big/a/", "big/b/", [...Array(10).keys()].map((i) => [`big/a/${i}`, "x".repeat(i === 3 ? 400_000 : 1)])],
  ["into its own prefix", "n/", "n/old/", ["n/k", "n/old/k", "n/z"].map((key) => [key, key])],
  ["on a slow link", "slow/a/", "slow/b/", [...Array(100).keys()].map((i) => [`slow/a/${i}`, `${i}`]), pause],
]) {
  test(`a Move ${name} is one row, and its note undoes it`, async () => {
    await fill(pairs.length, (i) => pairs[i]);
    const page = await move(from, to, between);
    await press(page, "Undo");
    await page.locator(".runs [aria-current]", { hasText: "move" }).waitFor();
    assert.equal((await titles(page)).length, 2, "the fill, and the move");
    await apply(page, /Undone: (\d+) of \1 keys/);
    await page.locator(".result").waitFor();
    assert.deepEqual(await keysBelow(`${from.split("/")[0]}/`), Object.fromEntries(pairs));
  });
}

test("the note after Delete all undoes that deletion, and nothing else", async () => {
  await fill(20, (i) => [`app-${"abcde"[i % 5]}/${i}`, "x"]);
  const want = { ...(await keysBelow("app-")), "app-a/new": "later" };
  const page = await open("keys?p=app-");
  await editing(page);
  await press(page, "Actions for these keys");
  await press(page, "Delete all");
  await confirm(page, "Delete all");
  await page.getByText("Deleted: 20 of 20").waitFor();
  await put("app-a/new", "later");
  await press(page, "Undo");
  await apply(page, "Undone: 20 of 20 keys.");
  assert.deepEqual(await keysBelow("app-"), want);
});

test("the last copy of a moved value goes only after a question", async () => {
  await commit(putOf("r/db", "moved"), putOf("r/size", "1"));
  const page = await move("r/", "r2/");
  await put("r/db", "of a program");
  await press(page, "Undo");
  await row(page, "r2/db").getByText("it has the last copy of a moved value").waitFor();
  await page.getByLabel("Filter").fill("r2/");
  await page.getByText("The filter leaves out 2 keys.").waitFor();
  await press(page, "Apply");
  await page.getByText(/leaves alone 1 ticked key, such as r2\/size/).waitFor();
  await picture(page, "undo-last-copy-filter");
  await confirm(page, "Apply");
  await page.getByText("Undone: 0 of 1 key.").waitFor();
  assert.equal(await value("r2/size"), "1");

  await page.getByLabel("Tick all").check();
  await apply(page, "Undone: 2 of 2 keys.");
  await page.locator(".warning", { hasText: "Not undone: 2 keys." }).waitFor();
  await picture(page, "undo-last-copy");
  assert.deepEqual(await Promise.all(["r/db", "r/size", "r2/db", "r2/size"].map(value)), ["of a program", "1", "moved", undefined]);
  await row(page, "r2/db").getByRole("checkbox").check();
  await press(page, "Apply");
  await page.getByText(/last copy of a moved value, such as r2\/db/).waitFor();
  await confirm(page, "Apply");
  await page.getByText("Undone: 1 of 1 key.").waitFor();
  assert.equal(await value("r2/db"), undefined);
});

test("a deleted key with a TTL has a row, and an ended lease has none", async () => {
  const ended = await newLease();
  await put("ttl/deleted", "x", await newLease());
  await put("ttl/ended", "x", ended);
  await commit(deletionOf("ttl/deleted"));
  await call("v3/lease/revoke", { ID: ended });
  const page = await open("undo?p=ttl/");
  await page.locator(".runs [aria-current]", { hasText: /1 key deleted.*ttl\/deleted.*had a lease/ }).waitFor();
  assert.deepEqual(await titles(page), ["1 key deleted"]);
  await editing(page);
  await row(page, "its owner may have let it go").getByRole("checkbox").check();
  await picture(page, "undo-ttl");
  await apply(page, "Undone: 1 of 1 key.");
  assert.equal(await value("ttl/deleted"), "x");
});

test("a key comes back with its lease, or not at all", async () => {
  const lease = await newLease();
  const key = await lock("job", lease);
  const page = await open(`keys?p=job/&k=${key}`);
  await editing(page);
  await page.locator(".panel .menu > button").click();
  await press(page, "Delete");
  await confirm(page, "Delete");
  await press(page, "Undo");
  await page.getByText("The key is as before").waitFor();
  assert.equal((await get(key)).lease, lease);

  await call("v3/lease/revoke", { ID: lease });
  await page.goto(page.url().replace(/#.*/, `#/keys?p=job/&k=${key}&tab=history`));
  await page.getByRole("button", { name: "Restore" }).first().click();
  await page.getByRole("dialog").getByText("its lease has ended").waitFor();
  assert.ok(await page.getByRole("dialog").getByRole("button", { name: "Restore" }).isDisabled());
  await picture(page, "undo-restore");
});

test("the history says how a key has ended, and by whom", async () => {
  const revoked = await newLease();
  await put("ended/k", "a", revoked);
  await call("v3/lease/revoke", { ID: revoked });
  await put("ended/k", "b", await newLease());
  await remove("ended");
  await put("ended/k", "c", (await call("v3/lease/grant", { TTL: 1 })).ID);
  const page = await open("keys?p=ended/&k=ended/k&tab=history");
  await row(page, "its lease was revoked").getByText("root").waitFor();
  await row(page, "deleted").getByText("root").waitFor();
  assert.doesNotMatch(await row(page, "its lease has expired").innerText(), /root/);
  await picture(page, "history-endings");
});

test("the local history has what a compaction has removed", async () => {
  const lease = await newLease();
  await put("kept", "older than the compaction");
  await put("past/k", "first");
  await put("past/k", "second", lease);
  await put("past/other", "x", await newLease()); // two leases show that the deletion was a mistake
  await remove("past");
  await put("later", "x");
  const revision = await remove("past");
  await call("v3/kv/compaction", { revision, physical: true });
  await put("kept", "newer");

  const history = await open("keys?p=past/&k=past/k&tab=history", { member: members[1] });
  await row(history, "first → second").getByText("root").waitFor();
  await row(history, "deleted").getByText("root").waitFor();

  const without = await open("undo?p=past/");
  await without.getByText(new RegExp(`Undo reaches back to .*revision ${revision}`)).waitFor();
  await choose(without, "rev:2");
  await without.getByText("undo does not reach back that far").waitFor();
  await picture(without, "undo-compacted");
  await without.goto(without.url().replace(/#.*/, "#/keys?k=kept&tab=history"));
  await editing(without);
  await press(without, "Restore");
  await confirm(without, "Restore");
  await without.getByText("The key is as before").waitFor();
  assert.equal(await value("kept"), "older than the compaction");

  const page = await open("keys?p=past/", { member: members[1] });
  await editing(page);
  await page.getByRole("link", { name: "Undo changes" }).click();
  await page.getByText("Undo reaches back to the first write.").waitFor();
  await apply(page, "Undone: 2 of 2 keys.");
  assert.equal(await value("past/k"), "second");
  assert.equal((await get("past/k")).lease, lease);
  await remove("past");
});

test("a shell can run the command for an undo that is too large, whatever the prefix is", async () => {
  const dir = "-it's $HOME 价格";
  await fill(10_001, (i) => [`${dir}/${i}`, "x"]);
  await remove(dir);
  const page = await open(`undo?p=${encodeURIComponent(dir)}/`, { locale: "zh-CN" });
  const line = await page.getByText(/^cairn undo /).textContent();
  await picture(page, "undo-large-zh");
  assert.match(paste(line), /Done: 10,?001 keys/);
  assert.equal(await value(`${dir}/10000`), "x");
  await remove(dir);
});
