// Each long operation is stopped, and loses its network. What it then says must be what the store has.
import assert from "node:assert/strict";
import { after, afterEach, test } from "node:test";
import { base64, browser, call, confirm, editing, fill, get, members, noErrors, open, picture, put } from "./browser.mjs";

afterEach(noErrors);
after(() => browser.close());

const below = (dir) => ({ key: base64(`${dir}/`), range_end: base64(`${dir}0`) });
const keysIn = async (dir) => Number((await call("v3/kv/range", { ...below(dir), count_only: true })).count ?? 0);
const nameOf = (dir, i) => `${dir}/${String(i).padStart(4, "0")}`;
const filled = (dir, n) => fill(n, (i) => [nameOf(dir, i), "x"]);
const press = (page, name) => page.getByRole("button", { name, exact: true }).click();
const visit = (page, view) => page.evaluate((view) => (location.hash = `#/${view}`), view);

async function menu(page, dir, name) {
  await visit(page, `keys?p=${dir}/`);
  await page.getByTitle(nameOf(dir, 0), { exact: true }).waitFor();
  await press(page, "Actions for these keys");
  await press(page, name);
}

/** listed opens the question of an operation on 300 keys. Then somebody changes the first one. */
async function listed(page, dir, verb) {
  await filled(dir, 300);
  await menu(page, dir, verb);
  await page.getByRole("dialog").getByText(nameOf(dir, 0)).waitFor();
  await put(nameOf(dir, 0), "theirs");
}

const transfer = (verb, check) => ({
  verb, total: 300, why: /changed it since/,
  async prepare(page, dir) {
    await listed(page, dir, verb);
    await page.getByLabel("New prefix").fill(`${dir}-new/`);
  },
  async written(dir) {
    const n = await keysIn(`${dir}-new`);
    assert.equal(await keysIn(dir), check(n));
    return n;
  },
});

async function previewed(page, dir, total) {
  await filled(dir, total);
  const { header } = await call("v3/kv/deleterange", below(dir));
  await visit(page, `undo?p=${dir}/&id=${header.revision}`);
  await page.getByText(`${total.toLocaleString("en-GB")} keys to bring back.`).waitFor();
}

// prepare leads up to the last question, and leaves one key that the operation must not touch.
const operations = {
  copy: transfer("Copy to another prefix", () => 300),
  move: transfer("Move to another prefix", (moved) => 300 - moved),
  delete: {
    verb: "Delete all", total: 300, why: /changed it since/,
    prepare: (page, dir) => listed(page, dir, "Delete all"),
    written: async (dir) => 300 - (await keysIn(dir)),
  },
  import: {
    verb: "Import", total: 300, why: /exists already/,
    async prepare(page, dir) {
      await put(nameOf(dir, 0), "theirs");
      const line = (_, i) => JSON.stringify({ key: base64(nameOf(dir, i)), value: base64("x"), base64: true });
      const buffer = Buffer.from(Array.from({ length: 300 }, line).join("\n"));
      const [chooser] = await Promise.all([page.waitForEvent("filechooser"), menu(page, dir, "Import")]);
      await chooser.setFiles({ name: "keys.jsonl", mimeType: "text/plain", buffer });
    },
    written: async (dir) => (await keysIn(dir)) - 1,
  },
  undo: {
    verb: "Apply", total: 1600, why: /changed it since/,
    async prepare(page, dir) {
      await previewed(page, dir, 1600);
      await put(nameOf(dir, 0), "theirs");
      await press(page, "Apply");
    },
    written: async (dir) => (await keysIn(dir)) - 1,
  },
};

const writes = /\/(kv\/txn|undo\/apply)$/;

/** atThirdRequest lets two requests pass, and returns the third one before the member has it. */
async function atThirdRequest(page, url, start) {
  let [n, reached] = [0, undefined];
  const third = new Promise((resolve) => (reached = resolve));
  await page.route(url, (route) => (++n === 3 ? reached(route) : route.continue()));
  await start();
  return third;
}

const atThirdWrite = (page, start) => atThirdRequest(page, writes, start);

async function countsOf(page) {
  await page.locator(".counts").waitFor();
  const found = { done: 0, left: 0, unknown: 0, "not-tried": 0 };
  for (const line of await page.locator("[data-count]").all()) {
    found[await line.getAttribute("data-count")] += Number(/[\d,]+/.exec(await line.textContent())[0].replace(",", ""));
  }
  return found;
}

const sum = (counts) => Object.values(counts).reduce((a, b) => a + b);

const interruptions = {
  async stop(page, route) {
    await page.locator("progress:not([value='0'])").waitFor();
    await picture(page, "job-progress");
    await press(page, "Stop");
    await route.continue();
  },
  // The member gets the request, and the page never learns that.
  async cut(page, route) {
    await route.fetch();
    await page.context().setOffline(true);
    await route.abort();
  },
};

for (const [name, { verb, total, why, prepare, written }] of Object.entries(operations)) {
  test(`${name}: the counts after Stop, and after the loss of the network`, async () => {
    const page = await open("keys?p=jobs-");
    await editing(page);
    for (const [how, interrupt] of Object.entries(interruptions)) {
      const dir = `jobs-${name}-${how}`;
      await prepare(page, dir);
      await interrupt(page, await atThirdWrite(page, () => confirm(page, verb)));
      const counts = await countsOf(page);
      const said = `${how}: ${JSON.stringify(counts)}`;
      await picture(page, `job-${name}-${how}`);
      assert.equal(await written(dir), counts.done + counts.unknown, said);
      assert.equal(counts.unknown > 0, how === "cut", said);
      assert.ok(counts.done > 0 && counts["not-tried"] > 0 && counts.left === 1, said);
      assert.equal(sum(counts), total, said);
      assert.match(await page.locator("[data-count=left]").textContent(), why);
      assert.equal((await get(nameOf(dir, 0))).value.toString(), "theirs");
      await page.unroute(writes);
      await page.keyboard.press("Escape");
    }
  });
}

test("the counts outlast the end of the token, and name nothing", async (t) => {
  const [name, dir] = ["jobs-user", "jobs-token"];
  await call("v3/auth/user/add", { name, password: "flint" });
  t.after(() => call("v3/auth/user/delete", { name }));
  await call("v3/auth/user/grant", { user: name, role: "root" });
  const page = await open("keys?p=jobs-", { signedIn: false });
  const signIn = async (password) => {
    await page.getByLabel("User").fill(name);
    await page.getByLabel("Password").fill(password);
    await press(page, "Sign in");
  };
  await signIn("flint");
  await editing(page);
  await operations.delete.prepare(page, dir);
  const third = await atThirdWrite(page, () => confirm(page, "Delete all"));
  await third.fetch(); // its answer never comes
  await call("v3/auth/user/changepw", { name, password: "other" });
  await page.getByLabel("Password").waitFor();
  assert.doesNotMatch(await page.evaluate(() => JSON.stringify({ ...sessionStorage })), /jobs-/);
  await signIn("other");
  const counts = await countsOf(page);
  await picture(page, "job-token");
  assert.equal(await operations.delete.written(dir), counts.done + counts.unknown, JSON.stringify(counts));
  assert.deepEqual([counts.done > 0, counts.unknown > 0, counts.left, sum(counts)], [true, true, 1, 300]);
});

test("a stopped export gives no file, which would pass for all keys", async () => {
  await filled("jobs-export", 1200);
  const page = await open("keys?p=jobs-");
  let files = 0;
  page.on("download", () => files++);
  const third = await atThirdRequest(page, /kv\/range$/, () => menu(page, "jobs-export", "Export"));
  await interruptions.stop(page, third);
  await page.locator(".note.bad").waitFor();
  assert.equal(files, 0);
});

test("an undo during changes of the leader tells the truth, and Apply does the rest", async () => {
  const [dir, total] = ["jobs-election", 1600];
  const page = await open("keys?p=jobs-");
  await editing(page);
  await previewed(page, dir, total);
  const all = (await call("v3/cluster/member/list")).members;
  let moves = 0;
  const moveLeader = async () => {
    const { leader } = await call("v3/maintenance/status");
    const [from, to] = [all.find((m) => m.ID === leader), all.find((m) => m.ID !== leader)];
    await call("v3/maintenance/transfer-leadership", { targetID: to.ID }, members[from.name[1] - 1]);
    moves++;
  };
  let moving = Promise.resolve();
  await page.route(writes, async (route) => {
    await moving;
    moving = moveLeader().catch(() => {}); // m1 may not know the new leader yet
    await route.continue();
  });
  await press(page, "Apply");
  await confirm(page, "Apply");
  const counts = await countsOf(page);
  await moving;
  await page.unroute(writes);
  const back = await keysIn(dir);
  assert.ok(moves > 0);
  assert.ok(counts.done <= back && back <= counts.done + counts.unknown, `${back} keys: ${JSON.stringify(counts)}`);
  assert.deepEqual([counts.left, sum(counts)], [0, total]);
  if (back < total) {
    await press(page, "Apply");
    await confirm(page, "Apply");
  }
  await page.getByText("There is nothing to undo").waitFor();
  assert.equal(await keysIn(dir), total);
});

test("a stopped undo keeps the ticks of the rest", async () => {
  const [dir, total] = ["jobs-rest", 1600];
  const page = await open("keys?p=jobs-");
  await editing(page);
  await previewed(page, dir, total);
  await page.getByRole("checkbox", { name: nameOf(dir, 0), exact: true }).uncheck();
  await press(page, "Apply");
  await interruptions.stop(page, await atThirdWrite(page, () => confirm(page, "Apply")));
  await page.getByText("99 keys to bring back.").waitFor();
  await page.getByRole("link", { name: "Take this undo back" }).click();
  await page.getByText("1,500 keys to delete.").waitFor();
});

test("an undo shows its counts after the user has gone back to another page", async () => {
  const page = await open("keys?p=jobs-");
  await editing(page);
  await previewed(page, "jobs-back", 1600);
  await press(page, "Apply");
  const third = await atThirdWrite(page, () => confirm(page, "Apply"));
  await page.goBack();
  await page.locator("main.keys").waitFor();
  await interruptions.stop(page, third);
  assert.deepEqual(await countsOf(page), { done: await keysIn("jobs-back"), left: 0, unknown: 0, "not-tried": 100 });
});

test("a stopped move into its own prefix does not advise a second run", async () => {
  const page = await open("keys?p=jobs-");
  await editing(page);
  await listed(page, "jobs-inner", "Move to another prefix");
  await page.getByLabel("New prefix").fill("jobs-inner/old/");
  await interruptions.stop(page, await atThirdWrite(page, () => confirm(page, "Move to another prefix")));
  await page.locator(".counts").getByText("A second run would take them, too.").waitFor();
});

test("one prefix may lie in the other", async () => {
  const page = await open("keys?p=jobs-");
  await editing(page);
  const run = async (verb, from, to, result) => {
    await visit(page, `keys?p=${from}&view=list`);
    await page.locator(".row .key", { hasText: from }).first().waitFor();
    await press(page, "Actions for these keys");
    await press(page, verb);
    await page.getByLabel("New prefix").fill(to);
    await confirm(page, verb);
    await page.getByText(result).waitFor();
    const { kvs } = await call("v3/kv/range", below("nest"));
    return kvs.map((kv) => `${atob(kv.key)}=${atob(kv.value)}`).join(" ");
  };
  for (const key of ["x/x/z", "x/z", "x/a"]) await put(`nest/${key}`, key);
  const [move, copy] = ["Move to another prefix", "Copy to another prefix"];
  assert.equal(await run(move, "nest/x/", "nest/", "Moved: 3 of 3"), "nest/a=x/a nest/x/z=x/x/z nest/z=x/z");
  await put("nest/x/x/z", "new");
  assert.equal(
    await run(move, "nest/x/", "nest/x/x/", "Moved: 2 of 2"),
    "nest/a=x/a nest/x/x/x/z=new nest/x/x/z=x/x/z nest/z=x/z",
  );
  assert.match(await run(copy, "nest/a", "nest/a2", "Copied: 1 of 1"), /^nest\/a=x\/a nest\/a2=x\/a nest\/x/);
});
