// The pages of services, jobs and queues show what the real commands do. CROWD=10 times them with ten times as much.
import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { hostname } from "node:os";
import { after, afterEach, test } from "node:test";
import { base64, browser, call, confirm, editing, fill, freeAddress, members, noErrors, open, picture, put, until } from "./browser.mjs";

const binary = process.env.SERVER.split(" ")[0];
const options = ["--endpoints", members[0], "--cacert", `${process.env.FILES}/ca.pem`, "--user", "root:stone"];
const line = (words, rest) => [...words.split(" "), ...options, ...rest];
const cairn = (words, ...rest) => spawnSync(binary, line(words, rest), { encoding: "utf8" });

const started = [];
function start(words, ...rest) {
  const child = spawn(binary, line(words, rest), { stdio: "ignore" });
  started.push(child);
  return child;
}

const below = (prefix) => ({ key: base64(prefix), range_end: base64(`${prefix}\x7f`) });

afterEach(noErrors);
after(async () => {
  for (const child of started) child.kill("SIGKILL");
  for (const prefix of ["pg/", "crowd/"]) {
    for (const root of ["", ".cairn/instances/"]) await call("v3/kv/deleterange", below(root + prefix));
  }
  await browser.close();
});

const row = (page, hasText) => page.locator("main tr", { hasText }).first();
const told = (page, text) => page.locator(".note", { hasText: text }).waitFor();
const axe = readFileSync(new URL("../../../console/node_modules/axe-core/axe.min.js", import.meta.url), "utf8");

/** looksRight opens a view in both languages, and on a phone. Each pattern is that of a row. */
async function looksRight(name, hash, english, chinese) {
  for (const [colorScheme, locale, width] of [["light", "en-GB", 1280], ["dark", "zh-CN", 1280], ["light", "zh-CN", 360]]) {
    const page = await open(hash, { colorScheme, locale, viewport: { width, height: 860 } });
    for (const pattern of locale === "en-GB" ? english : chinese) await row(page, pattern).waitFor();
    await page.locator("button.edit").click();
    await picture(page, `${name}-${locale}-${width}`);
    for (const button of await page.locator("main td button").all()) {
      const { x, width: own } = await button.boundingBox();
      assert.ok(x + own <= width, `${name}: a button is beyond the edge`);
    }
    await page.evaluate(`${axe}; 0`);
    const found = await page.evaluate(async () => (await axe.run({ resultTypes: ["violations"] })).violations);
    assert.deepEqual(found.map((v) => `${v.id}: ${v.nodes[0].html}`), []);
    const over = await page.locator("main").evaluate((main) => main.scrollWidth - main.clientWidth);
    assert.ok(over <= 1, `${name} is ${over} px too wide`);
    await page.context().close();
  }
}

/** instance runs a server that exits if its settings have BAD. */
async function instance(service, flags = "") {
  const address = await freeAddress();
  const port = address.split(":")[1];
  const program = `process.env.BAD ? process.exit(7) : net.createServer((c) => c.destroy()).listen(${port}, "127.0.0.1")`;
  const words = `run --service ${service} --addr ${address} --shutdown-delay 0s ${flags}`.trim();
  return { address, child: start(words, "--", process.execPath, "-e", program) };
}

test("instances that serve, were stopped or were killed, a mark without one, and a halted rollout", async () => {
  await put("pg/settings/size", "1");
  const [stopped, killed] = [await instance("pg/web"), await instance("pg/web", "--ttl 5")];
  const follows = "--env pg/settings --watch";
  const all = [stopped, killed, await instance("pg/shop", follows), await instance("pg/shop", follows)];
  const page = await open("services?p=pg/");
  for (const { address } of all) await row(page, `${address}Healthy${hostname()}`).waitFor();
  await row(page, new RegExp(`${all[2].address}Healthy${hostname()}\\d+`)).waitFor();

  stopped.child.kill("SIGTERM");
  killed.child.kill("SIGKILL");
  await put("pg/api/<img src=x onerror=alert(1)>:1/drained", "");
  await put("pg/api/10.0.0.9:80/drained", "");
  await put("pg/settings/bad", "yes");
  await looksRight("services-states", "services?p=pg/", [
    `${killed.address}Vanished · Lostit was killed`,
    `${stopped.address}Endedit was stopped`,
    "pg/web1 instance lost. Callers find 0 instances.",
    "10.0.0.9:80No running instance",
    /The rollout has halted. The settings of revision \d+ have failed .*exit status 7/,
  ], [/已消失 · 丢失进程被杀死/, /已结束已被停止/, /发布已暂停.*程序已结束：退出码 7/]);

  await row(page, "Vanished").waitFor();
  await row(page, "The rollout has halted").waitFor();
  assert.deepEqual(await page.locator("main a.key").allTextContents(), ["pg/shop", "pg/web", "pg/api"]);
  await row(page, "Vanished").getByRole("link", { name: "History" }).click();
  await page.getByText(/lease has expired/).first().waitFor();
  await picture(page, "services-history");

  await page.goBack();
  await editing(page);
  await row(page, "Vanished").getByRole("button", { name: "Remove" }).click();
  await page.getByRole("dialog", { name: `Remove ${killed.address} from pg/web?` }).waitFor();
  await confirm(page, "Remove");
  await page.getByText("1 instance lost").waitFor({ state: "detached" });

  await page.getByRole("button", { name: "Retry the rollout" }).click();
  await confirm(page, "Retry");
  await told(page, "The rollout goes on.");
  await put("pg/settings/harmless", "1");
  await row(page, "The rollout has halted").getByRole("link", { name: "Review and undo the changes of pg/settings/" }).click();
  const preview = page.getByRole("region", { name: "Preview" }).first();
  for (const key of ["bad", "harmless"]) await preview.getByText(`pg/settings/${key}`).first().waitFor();
  await picture(page, "services-undo");
  await call("v3/kv/deleterange", { key: base64("pg/settings/bad") });
  await page.goBack();
  await page.getByText("The rollout has halted").waitFor({ state: "detached" });

  await put("pg/settings/path", "/nowhere");
  await looksRight("services-refused", "services?p=pg/shop/", [/has refused the settings of revision/], [/拒绝了修订版本.*键 "pg\/settings\/path" 会设置 PATH，而这个变量决定进程/]);
  for (const { child } of all) child.kill("SIGTERM");
});

test("jobs that succeed, fail, are overdue or hang", async () => {
  assert.equal(cairn("lock pg/a-report --once-per 90m", "--", "true").status, 0);
  assert.equal(cairn("lock pg/<b>backup --once-per 24h", "--", "sh", "-c", "exit 3").status, 3);
  assert.equal(cairn("lock pg/tick --once-per 1s", "--", "true").status, 0);
  start("lock pg/stuck --once-per 1s", "--", "sleep", "300");
  const page = await open("locks?p=pg/");
  await page.getByRole("link", { name: "See the last runs of jobs" }).click();
  await row(page, "pg/tickOverdue").waitFor();
  await row(page, "pg/stuckHangs").waitFor();
  const names = await page.locator("main a.key").allTextContents();
  assert.deepEqual(names, ["pg/<b>backup", "pg/stuck", "pg/tick", "pg/a-report"]);
  await looksRight("jobs", "jobs?p=pg/", [
    new RegExp(`a-reportOK.*succeeded.*${hostname()}.*ago90 min`),
    /backupFailed.*exit status 3.*none known24 h/,
    /stuckHangs.*still running/,
  ], [/backup失败.*退出码 3/, /tick逾期.*成功/, /stuck卡住.*仍在运行/]);
  await page.getByRole("link", { name: "pg/<b>backup" }).click();
  await page.getByText("pg/<b>backup.last-run").first().waitFor();
  await row(page, /root.*created/).waitFor();

  await page.goBack();
  await editing(page);
  assert.equal(await row(page, "pg/stuck").getByRole("button").count(), 0, "it still runs");
  await row(page, "pg/tick").getByRole("button", { name: "Remove" }).click();
  await confirm(page, "Remove");
  await row(page, "pg/tick").waitFor({ state: "detached" });
  await page.goBack();
  await row(page, new RegExp(`pg/stuckHolder.*${hostname()}`)).waitFor();
  start("lock pg/plain", "--", "sleep", "300");
  await looksRight("locks", "locks?p=pg/", [/pg\/plainHolder.*rootrenewed from 127.0.0.1:\d+/], [/pg\/plain.*续约来自 127/]);
  await page.evaluate(() => (location.hash = "#/locks?p=pg/stuck/"));
  await row(page, "pg/plain").waitFor({ state: "detached" });
  await row(page, hostname()).waitFor();
});

/** keysOf returns the keys of a queue without its name and without times. */
async function keysOf(queue) {
  const { kvs = [] } = await call("v3/kv/range", below(queue));
  const timeless = (text) => atob(text ?? "").replace(/\b1\d{18}\b/, "ID").replace(/"time":"[^"]+"/, "TIME");
  return kvs.map((kv) => [timeless(kv.key).slice(queue.length), timeless(kv.value), kv.version, kv.lease]);
}

async function setAside(queue, ...tasks) {
  for (const task of tasks) assert.equal(cairn(`queue add ${queue}`, task).status, 0);
  const worker = start(`queue work ${queue} --attempts 1`, "--", "sh", "-c", "exit 4");
  const aside = async () => (await call("v3/kv/range", below(`${queue}.failed/`))).count;
  await until(async () => (await aside()) === String(tasks.length), "the tasks are set aside");
  worker.kill("SIGTERM");
  await once(worker, "exit");
}

test("pause, retry and resume leave the same keys as the commands", async () => {
  await Promise.all(["pg/page", "pg/line"].map((queue) => setAside(queue, "<b>one")));
  const page = await open("queues?p=pg/");
  await page.getByRole("link", { name: "pg/page" }).click();
  await row(page, "exit status 4").waitFor();
  assert.equal(await page.locator("main button").count(), 0, "editing is off");
  await editing(page);
  for (const [button, command, message] of [
    ["Pause", "pause pg/line", "The queue is paused."],
    ["Retry", "retry pg/line --all", "Put back 1 task."],
    ["Resume", "resume pg/line", "The queue is resumed."],
  ]) {
    const before = await keysOf("pg/page");
    await page.getByRole("button", { name: button, exact: true }).click();
    await confirm(page, button);
    await told(page, message);
    assert.equal(cairn(`queue ${command}`).status, 0);
    assert.deepEqual(await keysOf("pg/page"), await keysOf("pg/line"), button);
    assert.notDeepEqual(await keysOf("pg/page"), before, button);
  }

  await page.evaluate(() => (location.hash = "#/queues?name=pg/line"));
  await row(page, "pg/line").waitFor();
  await row(page, "<b>oneWaiting").waitFor();
  await page.getByRole("button", { name: "Remove" }).click();
  await page.getByText("This deletes its 1 task, and 0 tasks set aside.").waitFor();
  await confirm(page, "Remove");
  await page.getByText("There is no queue pg/line.").waitFor();
  assert.deepEqual(await keysOf("pg/line"), []);
  assert.equal(await page.locator("main button").count(), 0);
});

test("the tasks of a queue, and a retry that somebody else has made", async () => {
  await setAside("pg/mails", "a", "b", "c");
  for (const task of ["d", "e"]) cairn("queue add pg/mails", task);
  start("queue work pg/mails", "--", "sleep", "300");
  const page = await open("queues?name=pg/mails");
  await row(page, new RegExp(`Taken.*${hostname()}`)).waitFor();
  cairn("queue pause pg/mails");
  await looksRight("queues", "queues?p=pg/", [/pg\/mailsHas failed tasksPaused.*1103\d+ s/], [/有失败的任务已暂停/]);
  await looksRight("tasks", "queues?name=pg/mails", [new RegExp(`Set aside\\d+ s1exit status 4 · ${hostname()}`), /\deWaiting/],
    [/已搁置.*退出码 4/, /\dd已领取/]);

  await editing(page);
  const id = await row(page, "exit status 4").getByRole("link").textContent();
  await page.getByRole("button", { name: "Retry 3 tasks" }).click();
  assert.equal(cairn("queue retry pg/mails", id).status, 0);
  let sent = 0;
  await page.route("**/ui/queue/retry", async (route) => {
    if (++sent === 3) await told(page, "Retrying: 2 of 3");
    await route.continue();
  });
  await confirm(page, "Retry");
  await told(page, "Put back 2 tasks. Not set aside any more: 1 task.");

  await page.route("**/ui/queue/*", (route) => route.abort());
  await page.getByRole("button", { name: "Resume" }).click();
  await confirm(page, "Resume");
  await page.locator(".note.bad", { hasText: /answer/ }).waitFor();
});

test("a reader is offered no change, and learns what it cannot see", async (t) => {
  const auth = (path, body) => call(`v3/auth/${path}`, body);
  await auth("role/add", { name: "postman" });
  for (const prefix of ["pg/mails", "pg/page/"]) await auth("role/grant", { name: "postman", perm: below(prefix) });
  await auth("user/add", { name: "postman", password: "flint" });
  await auth("user/grant", { user: "postman", role: "postman" });
  t.after(() => Promise.all([auth("user/delete", { name: "postman" }), auth("role/delete", { role: "postman" })]));
  const { token } = await auth("authenticate", { name: "postman", password: "flint" });
  const page = await open("queues", { signedIn: false, before: `location.host && sessionStorage.setItem("cairn-token", "${token}")` });
  await editing(page);
  await page.getByText("You may read only some keys.").waitFor();
  assert.deepEqual(await page.locator("main a.key").allTextContents(), ["pg/mails"]);
  await page.getByRole("link", { name: "pg/mails" }).click();
  await row(page, /\d\wWaiting/).waitFor();
  assert.equal(await page.locator("main button").count(), 0);
  for (const [hash, text] of [
    ["queues?name=pg/page", "You may not see or do this."],
    ["jobs", "Nothing was found in the keys that you may read."],
    ["jobs?p=other/", "You may not see or do this."],
  ]) {
    await page.evaluate((hash) => (location.hash = `#/${hash}`), hash);
    await page.getByText(text).waitFor();
  }
});

test("an instance that counts as lost is not green", async () => {
  const page = await open("keys");
  const instances = [{ address: "10.0.0.1:80", state: "healthy", listed: true, lost: true, reason: "crashed" }];
  const report = JSON.stringify({ services: [{ name: "web", instances, listed: 1, lost: 1 }], problems: [{ name: "web" }] });
  await page.route("**/inspect/services", (route) => route.fulfill({ json: { report } }));
  await page.getByRole("link", { name: "Services", exact: true }).click();
  await row(page, "10.0.0.1:80Healthy · Lostthe program has crashed").waitFor();
});

test("what the member does not know never looks empty", async () => {
  const page = await open("keys");
  const older = { status: 501, json: { code: 12, message: "unknown method" } };
  const cutOff = { json: { unknown: "unhealthy" } };
  for (const [answer, text] of [[cutOff, /This member is cut off/], [older, /may be older/]]) {
    const services = answer === cutOff ? { json: { doubt: "unhealthy", report: '{"services":[]}' } } : answer;
    await page.route("**/inspect/overview", (route) => route.fulfill(answer));
    await page.route("**/inspect/services", (route) => route.fulfill(services));
    for (const name of ["services", "jobs", "queues"]) {
      await page.evaluate((name) => (location.hash = `#/${name}?p=none/`), name);
      await page.locator(`main.${name}`).getByText(text).waitFor();
      assert.equal(await page.locator(".empty").count(), 0, name);
    }
  }
});

test("a crowd gives short lists, which begin with the problems", async () => {
  const n = Number(process.env.CROWD ?? 1);
  const [instances, jobs, tasks] = [500 * n, 100 * n, 10_000 * n];
  const now = new Date().toISOString();
  const { ID } = await call("v3/lease/grant", { TTL: 900 });
  const success = Array.from({ length: instances }, (_, i) => {
    const Addr = `10.1.${i >> 8}.${i & 255}:80`;
    const place = `crowd/${i % 2 ? "large" : `small-${i % (20 * n)}`}/${Addr}`;
    const record = { version: 1, machine: `vm${i}`, process: "P", state: i === instances - 1 ? "unhealthy" : "healthy", since: now };
    return [[place, JSON.stringify({ Addr })], [`.cairn/instances/${place}`, JSON.stringify(record)], [`.cairn/instances/${place}/alive`, ""]];
  }).flat().map(([key, value]) => ({ request_put: { key: base64(key), value: base64(value), lease: ID } }));
  for (let i = 0; i < success.length; i += 2500) await call("v3/kv/txn", { success: success.slice(i, i + 2500) }, members[1]);
  await fill(jobs, (i) => [`crowd/job-${i}.last-run`, JSON.stringify({
    version: 1, machine: "vm", started: now, ended: now, result: i === 99 ? "exit status 1" : "ok", holder: `crowd/job-${i}/1` })]);
  const time = Date.now();
  await fill(1, () => [`crowd/work.taken/queue.taken/attempts/${"0".repeat(19)}`, "{}"]);
  await fill(tasks, (i) => [`crowd/work${i === tasks - 1 ? ".failed" : ""}/${time}${String(i).padStart(6, "0")}`, "x"]);

  const page = await open("keys");
  for (const [hash, first, most] of [
    ["services?p=crowd/", "crowd/large1 instance lost", 500],
    ["services?p=crowd/large/", "crowd/large1 instance lost", 202],
    ["jobs?p=crowd/", "crowd/job-99Failed", 200],
    ["queues?p=crowd/", `crowd/workHas failed tasks${(tasks - 1).toLocaleString("en-GB")}`, 1],
    ["queues?name=crowd/work", /^\d+xSet aside/, 52],
  ]) {
    await page.evaluate(() => (location.hash = "#/access"));
    await page.locator("main.access").waitFor();
    const began = performance.now();
    await page.evaluate((hash) => (location.hash = `#/${hash}`), hash);
    await page.locator("main table").last().locator("tbody tr").first().filter({ hasText: first }).waitFor();
    const took = Math.round(performance.now() - began);
    const rows = await page.locator("main tbody tr").count();
    assert.ok(rows <= most, `${hash} has ${rows} rows`);
    if (process.env.CROWD) console.log(`${hash}: ${rows} rows after ${took} ms`);
    await picture(page, `crowd-${hash.replace(/\W+/g, "-")}`);
  }
  await call("v3/lease/revoke", { ID });
});
