import assert from "node:assert/strict";
import { after, afterEach, before, test } from "node:test";
import { browser, call, confirm, editing, fill, get, manyName, members, noErrors, open, picture, put, until } from "./browser.mjs";

before(async () => {
  await put("app/checkout/config", '{\n  "timeout": 30,\n  "hosts": ["a", "b"]\n}\n');
  await put("app/checkout/rules.yaml", "# rules\nname: checkout\nreplicas: 3\n");
  await put("a/checkout/config", '{"timeout": 30}');
  await put("a/checkout/rules.yaml", "name: checkout");
  await put("jobs/1", "x");
});
afterEach(noErrors);
after(() => browser.close());

// innerText would be empty until the browser has drawn the lines.
const value = (page) => page.locator(".value").textContent();
const edit = async (page) => {
  await page.locator(".value").waitFor();
  await editing(page);
  await page.keyboard.press("e");
  await page.locator(".editor .cm-merge-b .cm-line").first().waitFor();
};
const rewrite = async (page, text) => {
  await page.keyboard.press("Control+A");
  await page.keyboard.insertText(text);
  await page.keyboard.press("Control+S");
};

test("the first page of a member leads a browser to the console", async () => {
  const page = await open();
  await page.goto(`${members[0]}/`);
  assert.match(page.url(), /\/ui\/(#\/?)?$/);
  await page.getByRole("heading", { name: /^Works\./ }).waitFor();
  for (const name of ["m1", "m2", "m3"]) await page.getByRole("cell", { name, exact: false }).first().waitFor();
  await until(async () => (await page.title()) === "Overview · prod-eu", "the title names the cluster");
});

test("a key is found with the keyboard alone, and its address opens it again", async () => {
  const page = await open("overview");
  await page.getByRole("heading", { name: /^Works/ }).waitFor();
  await until(async () => {
    await page.keyboard.type("gk"); // the page waits only a moment for the second key
    return page.evaluate(() => location.hash === "#/keys");
  }, "g and k open the keys");
  await page.getByRole("treeitem").first().waitFor();
  await page.getByRole("tree").focus();
  await page.keyboard.press("j"); // a/
  await page.keyboard.press("Enter");
  await page.getByText("checkout/").waitFor();
  await page.keyboard.press("j");
  await page.getByText("rules.yaml").waitFor(); // the only prefix of a level opens by itself
  await page.keyboard.press("ArrowLeft");
  await page.getByText("rules.yaml").waitFor({ state: "detached" });
  await page.keyboard.press("ArrowRight");
  await page.getByText("rules.yaml").waitFor();
  await page.keyboard.press("j");
  await page.keyboard.press("Enter");
  await page.locator(".value").waitFor();
  assert.match(await value(page), /"timeout": 30/);
  const again = await open(page.url().split("#/")[1]);
  await again.locator(".value").waitFor();
  assert.equal(await value(again), await value(page));
  await page.keyboard.press("Escape");
});

test("search finds a key by the beginning of its name", async () => {
  const page = await open("overview");
  await page.getByRole("heading", { name: /^Works/ }).waitFor();
  await page.keyboard.press("Control+k");
  await page.keyboard.type("app/checkout/r");
  await page.locator(".hits").getByText("app/checkout/rules.yaml").waitFor();
  await page.keyboard.press("Enter");
  await page.locator(".value").waitFor();
  assert.match(await value(page), /replicas: 3/);
});

test("search drops the keys of an earlier text before the member responds", async () => {
  const page = await open("overview");
  await page.getByRole("heading", { name: /^Works/ }).waitFor();
  await page.keyboard.press("Control+k");
  await page.keyboard.insertText("app/checkout/");
  await page.locator(".hits").getByText("app/checkout/config").waitFor();
  await page.route("**/inspect/keys", () => {}); // a slow member: the next request gets no response
  await Promise.all([page.waitForRequest("**/inspect/keys"), page.keyboard.type("r")]);
  assert.deepEqual(await page.locator(".hits .key").allTextContents(), ["app/checkout/rules.yaml"]);
});

test("an edit is one new version, and the lease stays", async () => {
  const { ID } = await call("v3/lease/grant", { TTL: 600 });
  await put("leased", "old", ID);
  const page = await open("keys?k=leased");
  await edit(page);
  await rewrite(page, "new\ntext ü\n");
  await page.getByText("Saved as revision").waitFor();
  const now = await get("leased");
  assert.equal(now.value.toString(), "new\ntext ü\n");
  assert.equal(now.lease, ID);
  assert.equal(now.version, "2");
  await page.getByRole("button", { name: "Undo" }).click();
  await until(async () => (await get("leased")).value.toString() === "old", "the old value is back");
});

test("an edit changes only what was typed", async () => {
  for (const [i, [old, line, want]] of [
    ["a=1\r\nb=2\r\n", "b=2", "a=1\r\nb=27\r\n"],
    ["a\rx\r\nb=2\n", "b=2", "a\rx\r\nb=27\n"],
    ['{"a":"x y", "b":2.0\n}', '"b":2.0', '{"a":"x y", "b":2.07\n}'],
  ].entries()) {
    await put(`ends${i}`, old);
    const page = await open(`keys?k=ends${i}`);
    await edit(page);
    await page.locator(".cm-merge-b .cm-line", { hasText: line }).click();
    for (const key of ["End", "7"]) await page.keyboard.press(key);
    await page.locator(".cm-merge-b .cm-changedLine").waitFor();
    await page.keyboard.press("Control+S");
    await page.getByText("Saved as revision").waitFor();
    assert.equal((await get(`ends${i}`)).value.toString(), want);
  }
});

test("who was faster is not overwritten", async () => {
  await put("shared", "one");
  const page = await open("keys?k=shared");
  await edit(page);
  await put("shared", "theirs");
  await rewrite(page, "mine");
  await page.getByText("Somebody has changed this key").waitFor();
  assert.equal((await get("shared")).value.toString(), "theirs");
  await page.getByRole("button", { name: "Compare with theirs" }).click();
  await page.locator(".editor .cm-merge-a").getByText("theirs").waitFor();
  await page.getByRole("button", { name: /^Save/ }).click();
  await until(async () => (await get("shared")).value.toString() === "mine", "the second save works");
});

test("names and values of strangers are only text", async () => {
  const attack = '<img src=x onerror="alert(1)"><script>alert(2)</script>';
  const names = ["//", "a//b", "..", "x/%2F#?&=", "nul\x00", "\x1b[31mred", "\u202Egnp.exe", attack, " "].map((s) => Buffer.from(s));
  for (const bytes of [...names, Buffer.from([0xff, 0xfe, 0])]) {
    const name = JSON.stringify(bytes.toString());
    await put(bytes, `${attack}\u202E\x1b[2J`);
    const address = [...bytes].map((b) => `%${b.toString(16).padStart(2, "0")}`).join("");
    const page = await open(`keys?k=${address}`);
    await page.locator(".value").waitFor();
    assert.equal((await value(page)).trim(), `${attack}\\u202e\\x1b[2J`, name);
    assert.doesNotMatch(await page.locator("main").textContent(), /[\u202e\x1b\x00]/);
    await edit(page);
    await rewrite(page, "changed");
    await until(async () => (await get(bytes)).value.toString() === "changed", `${name} is edited`);
    await page.getByRole("button", { name: "More actions" }).last().click();
    await page.getByRole("button", { name: "Delete", exact: true }).click();
    await page.getByRole("dialog").getByRole("button", { name: "Delete", exact: true }).click();
    await until(async () => !(await get(bytes)), `${name} is deleted`);
    await noErrors();
  }
});

test("a list scrolls over all its keys", async () => {
  const keys = Number(process.env.KEYS ?? 300_000);
  await fill(keys);
  const page = await open("keys?p=many/&view=list");
  await page.getByText(manyName(0)).waitFor();
  const list = page.getByRole("listbox");
  await list.evaluate((e) => (e.scrollTop = e.scrollHeight));
  await page.getByText(manyName(keys - 1)).waitFor();
  await list.evaluate((e) => (e.scrollTop = e.scrollHeight / 2));
  const middle = await until(async () => {
    const first = await page.locator(".row .key").first().innerText();
    return first && Math.abs(Number(first.slice(5)) - keys / 2) < keys / 100 && first;
  }, "the middle of the bar shows the middle of the keys");
  await list.hover();
  await page.mouse.wheel(0, 280);
  // The wheel moves by rows, however many keys there are.
  await until(async () => {
    const now = await page.locator(".row .key").first().innerText();
    return now !== middle && Number(now.slice(5)) - Number(middle.slice(5)) <= 20;
  }, "the wheel moves by some rows");
  assert.ok((await page.locator(".row").count()) < 100);
});

test("the page of events shows many changes twice a second, so that it stays quick", async () => {
  const page = await open("live/events?p=busy/");
  await page.getByText("No change yet.").waitFor();
  let writing = true;
  const writes = (async () => {
    for (let i = 0; writing; i++) await put(`busy/${i % 50}`, String(i));
  })();
  await page.getByText("busy/").first().waitFor();
  const took = await page.evaluate(() => new Promise((ended) => {
    const began = performance.now();
    let renderings = 0;
    new MutationObserver(() => ++renderings === 7 && ended(performance.now() - began))
      .observe(document.querySelector("tbody"), { childList: true });
  })).finally(() => (writing = false));
  await writes;
  assert.ok(took >= 1500, `7 renderings in ${took} ms`); // a busy machine only makes it longer
});

test("the tree follows writes that never pause", async () => {
  const page = await open("keys?p=growing/");
  const seen = new Set();
  let n = 0;
  await until(async () => {
    await put(`growing/${n++}`, "x");
    return seen.add(await page.locator(".summary", { hasText: "key" }).textContent()).size > 3;
  }, "the number of keys changes three times");
});

test("two versions are compared, and an old one is restored without overwriting a newer one", async () => {
  for (const text of ["first", "second"]) await put("story", text);
  const page = await open("keys?k=story&tab=history");
  for (const i of [0, 1]) await page.getByRole("checkbox").nth(i).check();
  await page.getByRole("button", { name: "Compare the two marked" }).click();
  await page.locator(".cm-merge-a", { hasText: "first" }).waitFor();
  await page.locator(".cm-merge-b", { hasText: "second" }).waitFor();
  assert.match(await page.locator(".columns").textContent(), /(Revision [\d,]+ .* root){2}/);
  await picture(page, "comparison");
  await page.getByRole("dialog").getByRole("button", { name: "Close" }).click();
  await editing(page);
  await page.getByRole("button", { name: "Restore" }).click();
  await page.locator(".cm-merge-a", { hasText: "second" }).waitFor();
  await put("story", "third");
  await confirm(page, "Restore");
  await page.locator(".cm-merge-a", { hasText: "third" }).waitFor();
  assert.equal((await get("story")).value.toString(), "third");
  await confirm(page, "Restore");
  await until(async () => (await get("story")).value.toString() === "first", "the first value is back");
});

test("search finds a text in a value", async () => {
  await put("hay/1", "only hay");
  await put("hay/2", "hay, a needle, more hay");
  const page = await open("keys?p=hay/");
  await page.getByRole("button", { name: "Search everywhere" }).click();
  await page.getByRole("dialog").getByRole("searchbox").fill("needle");
  await page.getByRole("button", { name: "Search names and values" }).click();
  await page.getByText("2 of 2 keys searched").waitFor();
  await picture(page, "search");
  await page.locator(".hits a").click(); // there is only one
  await page.locator(".value", { hasText: "a needle" }).waitFor();
});

test("a search says where it has looked, and can go on in all keys", async () => {
  await put("barn/1", "straw");
  await put("field/1", "a pitchfork");
  const page = await open("keys?p=barn/");
  await page.getByRole("button", { name: "Search everywhere" }).click();
  await page.getByRole("dialog").getByRole("searchbox").fill("pitchfork");
  await page.keyboard.press("Tab");
  await page.getByText("Below barn/: 1 of 1 key searched · Nothing found.").waitFor();
  await page.getByRole("button", { name: "Search all keys" }).click();
  await page.getByText("In all keys:").waitFor();
  await page.locator(".hits a", { hasText: "field/1" }).waitFor();
});

test("the tree takes another separator", async () => {
  for (const key of ["user:7:name", "user:7:mail", "user:8:name"]) await put(key, key);
  const page = await open("keys?p=user:");
  await page.getByRole("treeitem", { name: "user:8:name" }).waitFor();
  await page.getByLabel("Separator").fill(":");
  await page.keyboard.press("Enter");
  await page.getByRole("treeitem").getByText("7:", { exact: true }).click();
  await page.getByRole("treeitem").getByText("mail", { exact: true }).click();
  await page.locator(".value", { hasText: "user:7:mail" }).waitFor();
});

test("a hostile value of 1 MB is only text, and an edit keeps each of its bytes", async () => {
  const line = `<script>alert(1)</script><img src=x onerror=alert(2)>\x1b[2J\u202E${'"[{ '.repeat(240)}\n`;
  const large = `${line.repeat(1000)}the end`;
  await put("large", large);
  const page = await open("keys?k=large");
  await page.getByText("66 kB of 1.0 MB are shown.").waitFor();
  await page.getByRole("button", { name: "Show all" }).click();
  const shown = await until(async () => {
    const text = await page.locator(".value").textContent();
    return text.includes("the end") && text;
  }, "all of the value is shown");
  assert.ok(!/[\u202e\x1b]/.test(shown));
  assert.equal(await page.locator("main script, main img").count(), 0);
  await edit(page);
  await page.keyboard.press("Control+Home");
  await page.keyboard.insertText("new ");
  await page.keyboard.press("Control+S");
  await until(async () => (await get("large")).version === "2", "the value is saved");
  assert.ok((await get("large")).value.toString() === `new ${large}`);
});

test("the v2 API: a directory, a new key, and its removal", async () => {
  const page = await open("keys?v=2");
  await editing(page);
  await page.getByRole("button", { name: "New key" }).click();
  await page.getByLabel("Key", { exact: true }).fill("/colours/sky");
  await page.getByLabel("Value", { exact: true }).fill("blue");
  await page.getByRole("button", { name: "Save" }).click();
  await page.getByRole("link", { name: "colours/" }).click();
  await page.getByText("blue", { exact: true }).waitFor();
  await page.getByRole("button", { name: "Delete" }).click();
  await page.getByRole("dialog").getByRole("button", { name: "Delete" }).click();
  await page.getByText("This directory lists no keys.").waitFor();
});
