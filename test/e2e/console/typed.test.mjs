// What is saved is what was typed, and nothing else changes.
import assert from "node:assert/strict";
import { after, afterEach, test } from "node:test";
import { base64, browser, call, confirm, editing, get, leader, members, noErrors, open, picture, pids, polls, put, until } from "./browser.mjs";
import { auth, choose, limitOf, press, v2 } from "./formrows.mjs";

afterEach(noErrors);
after(() => browser.close());

const editor = (page) => page.getByRole("dialog").getByRole("textbox", { name: "Value" }).last();
const stored = async (key) => (await get(key))?.value.toString();
const visit = (page, hash) => page.evaluate((hash) => (location.hash = `#/${hash}`), hash);
const isClosed = (page) => page.locator("dialog").first().waitFor({ state: "detached" });
const asksAtReload = (page) => page.evaluate(() => !dispatchEvent(new Event("beforeunload", { cancelable: true })));

async function atWork(hash, options) {
  const page = await open(hash, options);
  await editing(page);
  return page;
}

/** paste replaces all of the value. */
async function paste(page, text) {
  await editor(page).press("Control+A");
  await editor(page).evaluate((e, text) => {
    const clipboardData = new DataTransfer();
    clipboardData.setData("text/plain", text);
    e.dispatchEvent(new ClipboardEvent("paste", { clipboardData, bubbles: true, cancelable: true }));
  }, text);
}

async function edit(key, old, text, options) {
  await put(key, old);
  const page = await atWork(`keys?k=${key}`, options);
  await press(page, "Edit");
  await paste(page, text);
  return page;
}

const save = (page) => page.locator("dialog [type=submit]").click();

test("each way to write a value keeps each byte", async (t) => {
  t.after(() => v2("DELETE", "typed?recursive=true"));
  const page = await atWork("keys");
  for (const [i, text] of ["\ufeffa\r\n\tb \r\n", "a\rb\r\nc\n\n", '{\n    "port": 80\n}\n'].entries()) {
    await put(`typed/old${i}`, i < 2 ? "x\ny" : '{"port":80}');
    await v2("PUT", `typed/old${i}?value=x%0D%0Ay`);
    for (const [hash, name, read] of [
      [`keys?k=typed/old${i}`, "", () => stored(`typed/old${i}`)],
      ["keys", `typed/new${i}`, () => stored(`typed/new${i}`)],
      [`keys?v=2&p=/typed/old${i}`, "", async () => (await v2("GET", `typed/old${i}`)).node.value],
      ["keys?v=2", `typed/new${i}`, async () => (await v2("GET", `typed/new${i}`)).node.value],
    ]) {
      await visit(page, hash);
      await page.locator(name ? ".split:not(.chosen), table" : ".value").waitFor();
      await press(page, name ? "New key" : "Edit");
      if (name) await page.getByRole("dialog").getByLabel("Key", { exact: true }).fill(name);
      await paste(page, text);
      await save(page);
      await isClosed(page);
      assert.equal(await read(), text, hash);
    }
  }
});

test("a button indents JSON, and puts it on one line", async () => {
  const page = await edit("typed/layout", "{}", '{"a":[1.0,"x y"]}\n');
  for (const [button, want] of [["Indent", '{\n  "a": [\n    1.0,\n    "x y"\n  ]\n}\n'], ["Put on one line", '{"a":[1.0,"x y"]}\n']]) {
    await press(page, button);
    await save(page);
    await isClosed(page);
    const { value, version } = await get("typed/layout");
    assert.equal(String(value), want);
    await page.getByText(`${version} versions`).waitFor();
    await press(page, "Edit");
  }
});

test("each way to write a value asks about broken JSON, also without an ending", async (t) => {
  t.after(() => v2("DELETE", "dns"));
  const broken = '{"host":10.0.0.1}';
  await put("dns/old", "{");
  await v2("PUT", "dns?value=");
  const page = await atWork("keys");
  const isAsked = async () => {
    await page.getByRole("heading", { name: "Line 1 is not valid JSON" }).waitFor();
    await confirm(page, "Cancel");
  };
  for (const [hash, button] of [["keys?p=dns/new", "New key"], ["keys?v=2&p=/dns", "Edit"], ["keys?k=dns/old", "Edit"]]) {
    await visit(page, hash);
    await page.locator(hash.includes("v=2") ? "main > section .facts" : ".split").waitFor();
    await press(page, button);
    await paste(page, broken);
    await page.locator("dialog [type=submit]").dblclick(); // the second click must not answer the question
    await isAsked();
    await page.getByRole("dialog").getByRole("button", { name: "Close" }).first().click();
    if (!hash.includes("k=")) await press(page, "Drop it"); // the editor of a key keeps a draft
  }
  const [chooser] = await Promise.all([page.waitForEvent("filechooser"), choose(page, "More actions", "Replace by a file")]);
  await chooser.setFiles({ name: "value", mimeType: "text/plain", buffer: Buffer.from(broken) });
  await confirm(page, "Replace the value");
  await isAsked();
  assert.deepEqual([await stored("dns/new"), await stored("dns/old"), (await v2("GET", "dns")).node.value], [undefined, "{", ""]);
});

test("the editor keeps its text through a change of format, a deletion, Esc and a reload", async () => {
  const page = await edit("typed/kept", "plain", "mine", { clock: true });
  await put("typed/kept", '{"a": 1}');
  await polls(page, 2);
  await page.locator(".value", { hasText: '"a"' }).waitFor();
  await call("v3/kv/deleterange", { key: base64("typed/kept") });
  await polls(page, 2);
  await page.getByText("This key does not exist.").waitFor();
  await editor(page).press("Control+f");
  await page.getByPlaceholder("Find").press("Escape");
  await page.getByPlaceholder("Find").waitFor({ state: "detached" });
  assert.equal(await editor(page).textContent(), "mine");

  await page.keyboard.press("Escape");
  await isClosed(page);
  assert.ok(await asksAtReload(page));
  await press(page, "Edit the draft");
  await save(page);
  await press(page, "Go on with a new key");
  await save(page);
  await isClosed(page);
  assert.equal(await stored("typed/kept"), "mine");
  assert.ok(!(await asksAtReload(page)));
});

test("Esc and Cancel ask before they drop what was typed", async () => {
  const page = await atWork("keys", { viewport: { width: 375, height: 667 } });
  const [name, question] = [page.getByLabel("Key", { exact: true }), page.getByText("What you have typed is not saved.")];
  await press(page, "New key");
  await page.keyboard.press("Escape");
  await isClosed(page);

  await press(page, "New key");
  await name.fill("typed/long");
  for (let i = 0; i < 3; i++) await page.keyboard.press("Escape");
  await question.waitFor();
  await picture(page, "form-drop");
  assert.ok(await asksAtReload(page));
  await name.pressSequentially("-");
  await question.waitFor({ state: "detached" });
  await page.getByRole("button", { name: "Cancel" }).dblclick();
  await question.waitFor();
  assert.match(await name.inputValue(), /typed\/long/);
  await press(page, "Drop it");
  await isClosed(page);
});

test("a form stays until it has its answer, which would close the next one", async () => {
  const page = await edit("typed/slow", "one", "two");
  const isHeld = async () => {
    let reached;
    const request = new Promise((resolve) => (reached = resolve));
    await page.route("**/v3/kv/txn", (route) => reached(route), { times: 1 });
    await save(page);
    const route = await request;
    await page.getByRole("dialog").getByRole("button", { name: "Close" }).first().click();
    assert.equal(await page.locator("dialog [aria-busy=true] footer button:enabled").count(), 0);
    await route.fulfill({ status: 400, json: { code: 3, message: "refused by the test" } });
    await page.getByRole("dialog").getByText("refused by the test").waitFor();
    await save(page);
    await isClosed(page);
  };
  await isHeld();
  await press(page, "New key");
  await page.getByLabel("Key", { exact: true }).fill("typed/slow too");
  await isHeld();
});

test("a form keeps its text when editing ends by itself", async () => {
  const page = await atWork("overview", { clock: true });
  await page.getByRole("button", { name: "Add a member" }).press("Enter");
  await page.getByRole("dialog").getByLabel("Name").fill("m9");
  await page.clock.fastForward("16:00");
  await page.getByText("Editing: off").waitFor();
  assert.equal(await page.getByRole("dialog").getByLabel("Name").inputValue(), "m9");
});

test("on a phone, the editor shows its button, and the reason why it has not saved", async () => {
  const page = await edit("typed/a long name.yaml", "a: 1\n", "a: 2\n", { viewport: { width: 375, height: 667 } });
  const isInDialog = async (locator) => {
    const [part, dialog] = [await locator.boundingBox(), await page.getByRole("dialog").boundingBox()];
    return part.y + part.height <= dialog.y + dialog.height;
  };
  await page.getByText("Valid YAML").waitFor();
  assert.ok(await isInDialog(page.locator("dialog [type=submit]")));
  await put("typed/a long name.yaml", "a: 3\n");
  await save(page);
  assert.ok(await isInDialog(page.getByRole("alert").filter({ hasText: "Not saved." })));
});

test("a save after a lost answer and more typing blames nobody", async () => {
  const page = await edit("typed/lost", "one", "two");
  await page.route("**/v3/kv/txn", (route) => route.fetch().then(() => route.abort()), { times: 1 });
  await save(page);
  await page.getByText("The change may have been made").waitFor();
  await page.keyboard.press("Escape"); // to see what the key has now
  await page.locator(".value", { hasText: "two" }).waitFor();
  await press(page, "Edit the draft");
  await paste(page, "one");
  await save(page);
  await isClosed(page);
  const { value, version } = await get("typed/lost");
  assert.deepEqual([String(value), version], ["one", "3"]);
});

test("a large value is checked at the save, and not at each pause in typing", async () => {
  const large = Array.from({ length: 20_000 }, (_, i) => `setting${i}: value${i}\n`).join("");
  const page = await edit("typed/large.yaml", large, `${large}setting7: again\n`);
  await page.getByText("This large YAML is checked when you save it.").waitFor();
  await save(page);
  await page.getByRole("heading", { name: "Line 20001 is not valid YAML" }).waitFor();
});

test("v2: a value that somebody has written meanwhile is shown before it is replaced", async (t) => {
  t.after(() => v2("DELETE", "shared"));
  await v2("PUT", "shared?value=one");
  const page = await atWork("keys?v=2&p=/shared");
  await page.locator(".value").waitFor();
  assert.equal(await page.getByRole("button", { name: "New key" }).count(), 0, "a key has no keys below it");
  await press(page, "Edit");
  await paste(page, "mine");
  await v2("PUT", "shared?value=theirs");
  await save(page);
  await page.getByRole("dialog").getByText("theirs").waitFor();
  assert.equal((await v2("GET", "shared")).node.value, "theirs");
  await confirm(page, "Replace the value");
  await isClosed(page);
  assert.equal((await v2("GET", "shared")).node.value, "mine");
});

test("a new limit shows the one that exists, and keeps its other figures", async (t) => {
  const target = { kind: "prefix", name: base64("logs/") };
  await call("cairn/v1/limits/set", { ...target, writesPerSecond: 5, writeBurst: 50 });
  t.after(() => call("cairn/v1/limits/remove", target));
  const page = await open("limits?p=other/");
  await press(page, "Switch editing on");
  assert.equal(await page.getByLabel("Name").inputValue(), "other/");
  await page.getByLabel("Name").fill("logs/*");
  await page.getByText("This limit exists already").waitFor();
  assert.equal(await page.getByLabel("Writes per second").inputValue(), "5");
  await page.getByLabel("Keys, for a prefix").fill("500");
  await save(page);
  await isClosed(page);

  await choose(page, "Actions for logs/", "Edit");
  assert.equal(await page.getByLabel("Name").count(), 0, "another name would add a second limit");
  await page.getByLabel("Keys, for a prefix").fill("9000");
  await call("cairn/v1/limits/set", { ...target, writesPerSecond: 5, writeBurst: 50, maxKeys: 500, maxBytes: 7000 });
  await save(page);
  await isClosed(page);
  const { writesPerSecond, writeBurst, maxKeys, maxBytes } = await limitOf("logs/");
  assert.deepEqual([writesPerSecond, writeBurst, maxKeys, maxBytes], [5, 50, 9000, 7000]);
});

test("a limit on all keys needs that choice", async (t) => {
  const page = await atWork("limits");
  await press(page, "Set a limit");
  await page.getByLabel("Name").fill("some/");
  await save(page);
  await page.getByText("Type at least one figure.").waitFor();
  await page.getByLabel("Name").fill("");
  await page.getByLabel("Keys, for a prefix").fill("900000000");
  await save(page); // the browser wants a name
  await page.getByLabel("Name").fill("*");
  await save(page);
  await page.getByText("To limit the whole cluster, choose All keys.").waitFor();
  assert.equal(await limitOf(""), undefined);
  await page.getByRole("dialog").getByRole("combobox").selectOption("All keys");
  await page.getByText("This limits the whole cluster.").waitFor();
  await save(page);
  t.after(() => call("cairn/v1/limits/remove", { kind: "prefix", name: "" }));
  await isClosed(page);
  assert.equal((await limitOf("")).maxKeys, 900_000_000);
});

test("a permission says which keys it covers, and which one it replaces", async (t) => {
  await auth("role/add", { name: "typed" });
  t.after(() => auth("role/delete", { role: "typed" }));
  await auth("role/grant", { name: "typed", perm: { key: base64("config/"), range_end: base64("config0") } });
  const page = await atWork("access/roles");
  await choose(page, "Actions for typed", "Allow keys");
  await page.keyboard.type("config/");
  await page.getByText("This covers only the one key config/.").waitFor();
  await page.keyboard.type("*");
  await page.getByText("The role has read on these keys.").waitFor();
});

test("a name that was taken before is refused, also after a lost answer", async () => {
  const page = await atWork("access/users");
  await page.getByRole("button", { name: "Add a user" }).dblclick();
  await page.getByLabel("User", { exact: true }).fill("root");
  await page.getByLabel("Password").fill("other");
  await page.getByLabel("Type it again").fill("other");
  await page.route("**/user/add", (route) => route.abort(), { times: 1 });
  for (const says of ["The change may have been made", "The name root exists already."]) {
    await save(page);
    await page.getByText(says).waitFor();
  }
});

test("Esc does not close the sign-in", async () => {
  const page = await open("keys", { signedIn: false });
  await page.getByLabel("User").fill("root");
  for (let i = 0; i < 3; i++) await page.keyboard.press("Escape");
  await page.getByLabel("Password").fill("stone");
  await page.keyboard.press("Enter");
  await page.getByRole("button", { name: "root", exact: true }).waitFor();
});

/** leadWith moves the leader. Only m3 wants a certificate of a browser, so the pages are those of m1. */
async function leadWith(name) {
  const { ID } = (await call("v3/cluster/member/list")).members.find((m) => m.name === name);
  const old = await leader();
  if (old !== name) await call("v3/maintenance/transfer-leadership", { targetID: ID }, members[old[1] - 1]);
}

/** whileLeaderFails stops the leader, so that the next change gets into an election. */
async function whileLeaderFails(change) {
  await leadWith("m2");
  await until(async () => (await leader()) === "m2", "m2 leads");
  process.kill(pids[1], "SIGSTOP");
  try {
    await change();
    assert.notEqual(await leader(), "m2");
  } finally {
    process.kill(pids[1], "SIGCONT");
    await until(() => call("v3/kv/range", { key: base64("any") }, members[1]).catch(() => {}), "m2 is back");
  }
}

const hasLeader = () => until(() => get("any").then(() => true, () => false), "there is a new leader");

test("a save and its undo while the leader fails are written once, and the page says what it knows", async () => {
  const key = "typed/election";
  const page = await edit(key, "before", "after");
  const has = async (...want) => {
    const { value, version } = await get(key);
    assert.deepEqual([String(value), version], want);
  };
  const saved = page.getByText("Saved as revision");
  const restored = page.getByText("The key is as before");
  const unknown = page.getByText("The change may have been made");

  await whileLeaderFails(async () => {
    await save(page);
    await saved.or(unknown).waitFor();
    if (await saved.isVisible()) return;
    assert.equal(await editor(page).textContent(), "after");
    await hasLeader();
    await save(page);
    await saved.waitFor();
  });
  await has("after", "2");

  await page.getByRole("link", { name: "History" }).click();
  await press(page, "Restore");
  await page.locator("dialog [type=submit]:enabled").waitFor();
  await whileLeaderFails(async () => {
    await save(page);
    await restored.or(unknown).waitFor();
    if (await restored.isVisible()) return;
    await hasLeader();
    if ((await stored(key)) === "before") return;
    await save(page);
    await restored.waitFor();
  });
  await has("before", "3");
});
