// Halts and losses that need a restore, or a program that misbehaves. The tests have a member of their own.
import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { rmSync, writeFileSync } from "node:fs";
import { after, afterEach, test } from "node:test";
import { browser, confirm, editing, freeAddress, noErrors, open, picture, until } from "./browser.mjs";

const binary = process.env.SERVER.split(" ")[0];
const dir = `${process.env.FILES}/halts`;
const [member, peer] = [`http://${await freeAddress()}`, `http://${await freeAddress()}`];
const env = { ...process.env, XDG_STATE_HOME: dir };

const started = [];
function start(words, ...rest) {
  started.push(spawn(binary, [...words.split(/\s+/), ...rest], { env, stdio: "ignore" }));
  return started.at(-1);
}

function cairn(words) {
  const { status, stderr } = spawnSync(binary, words.split(" "), { env, encoding: "utf8" });
  assert.equal(status, 0, stderr);
}

const identity = `--name solo --initial-cluster solo=${peer} --initial-advertise-peer-urls ${peer}`;

async function serve(data) {
  const child = start(`${identity} --data-dir ${dir}/${data} --cluster-name prod-eu --listen-peer-urls ${peer}
    --listen-client-urls ${member} --advertise-client-urls ${member}`);
  await until(() => fetch(`${member}/health`).then((r) => r.ok, () => false), "the member serves");
  return child;
}

/** instance runs a server that ends at once if its settings have QUIT, and is sick while a file exists. */
async function instance(service, flags) {
  const address = await freeAddress();
  const program = `process.env.QUIT || http.createServer((_, answer) =>
    answer.writeHead(fs.existsSync("${dir}/${service}.sick") ? 503 : 200).end()).listen(${address.split(":")[1]}, "127.0.0.1")`;
  const words = `run --endpoints ${member} --service ${service} --addr ${address} --health / --shutdown-delay 0s ${flags}`;
  start(words.trim(), "--", process.execPath, "-e", program);
  return address;
}

const put = (key, value) => cairn(`put --endpoints ${member} ${key} ${value}`);
const view = (hash, locale = "en-GB") => open(hash, { member, signedIn: false, locale, viewport: { width: 1280, height: 860 } });
const row = (page, hasText) => page.locator("main tr", { hasText }).first();

/** isFinal waits until the rollout of a service has ended with the newest settings. */
const isFinal = (service) => until(() => {
  const { stdout } = spawnSync(binary, ["services", "--endpoints", member, "-w", "json", service], { env });
  const { instances = [], rollout } = JSON.parse(stdout).services?.[0] ?? {};
  return instances[0]?.state === "healthy" && !instances[0].wanted_revision && rollout?.stable_revision === rollout?.target_revision;
}, `the settings of ${service} are final`);

let server = await serve("first");
afterEach(noErrors);
after(() => {
  for (const child of started) child.kill("SIGKILL");
  return browser.close();
});

test("an unhealthy instance can be drained", async () => {
  const address = await instance("sick", "");
  const page = await view("services?p=sick/");
  await editing(page);
  await row(page, `${address}Healthy`).waitFor();
  writeFileSync(`${dir}/sick.sick`, "");
  const drain = row(page, "Unhealthy · Lost").getByRole("button", { name: "Drain" });
  await drain.waitFor();
  await picture(page, "halt-unhealthy");
  await drain.click();
  assert.doesNotMatch(await page.getByRole("dialog").textContent(), /only instance/, "it has no calls to lose");
  await confirm(page, "Drain");
  await row(page, "Marked as drained").getByRole("button", { name: "Restore" }).waitFor();
  assert.equal(await page.getByText("instance lost").count(), 0);
  rmSync(`${dir}/sick.sick`);
  await row(page, `${address}Drained`).waitFor();
});

test("a start that fails leads to its change, and the undo ends the halt", async () => {
  put("quits.cfg/size", "1");
  await instance("quits", "--env quits.cfg --watch");
  await isFinal("quits");
  put("quits.cfg/quit", "yes");
  const chinese = await view("services?p=quits/", "zh-CN");
  await row(chinese, /发布已暂停.*程序已结束：退出码 0/).waitFor();
  await picture(chinese, "halt-start-zh");

  const page = await view("services?p=quits/");
  await editing(page);
  await row(page, /The rollout has halted.*exit status 0/).getByRole("link", { name: "Review and undo" }).click();
  await page.getByRole("checkbox", { name: "quits.cfg/quit" }).check();
  await picture(page, "halt-start-undo");
  await page.getByRole("button", { name: "Apply" }).click();
  await confirm(page, "Apply");
  await page.locator(".result").waitFor();
  await isFinal("quits");
});

test("after a restore, the page tells lost keys from old ones, and the retry ends both halts", async () => {
  for (const service of ["kept", "lossy"]) {
    put(`${service}.cfg/size`, "1");
    await instance(service, `--env ${service}.cfg --watch`);
  }
  for (const service of ["kept", "lossy"]) await isFinal(service);
  cairn(`snapshot save --endpoints ${member} ${dir}/backup.db`);
  put("lossy.cfg/later", "2");
  await isFinal("lossy");
  server.kill("SIGKILL");
  await once(server, "exit");
  cairn(`etcdutl snapshot restore ${dir}/backup.db --data-dir ${dir}/second ${identity}`);
  server = await serve("second");

  const lacks = /缺少 "lossy.cfg\/later"，却没有删除记录/;
  const chinese = await view("services", "zh-CN");
  await row(chinese, /^kept发布已暂停。 集群已从备份恢复/).waitFor();
  await row(chinese, lacks).waitFor();
  await chinese.locator("button.edit").click();
  await picture(chinese, "halt-restore-zh");
  await chinese.getByRole("link", { name: "概览" }).click();
  await chinese.locator(".finding", { hasText: lacks }).waitFor();
  await picture(chinese, "halt-overview-zh");
  await chinese.getByRole("link", { name: "服务 lossy" }).click();
  await row(chinese, lacks).getByRole("button", { name: "重试发布" }).waitFor();

  const page = await view("services");
  await editing(page);
  await row(page, 'lacks "lossy.cfg/later"').getByRole("link", { name: "Open lossy.cfg/" }).waitFor();
  await picture(page, "halt-restore");
  for (const sentence of await page.locator(".problems p").all()) {
    const { x, width } = await sentence.boundingBox();
    assert.ok(x + width < 1200, "the end of the sentence is in view");
  }
  for (const halt of [/^keptThe rollout has halted. The cluster was restored/, /^lossyThe rollout has halted/]) {
    await row(page, halt).getByRole("button", { name: "Retry the rollout" }).click();
    await confirm(page, "Retry");
    await row(page, halt).waitFor({ state: "detached" });
  }
  for (const service of ["kept", "lossy"]) await isFinal(service);
});
