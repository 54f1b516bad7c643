// Changes of members on the page Overview. At the end, the cluster has its first three members again.
// The tests use the keyboard: findings come and go, and would move a button away below the mouse.
import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { after, afterEach, test } from "node:test";
import { base64, browser, call, confirm, editing, leader, members, noErrors, open, picture, until } from "./browser.mjs";

const [peer4, client4, peer5, client5] = process.env.SPARE.split(" ");
const started = [];
afterEach(noErrors);
after(() => {
  for (const p of started) p.kill("SIGKILL");
  return browser.close();
});

/** start runs the command that the page shows, with the options of this cluster and a free port for clients. */
async function start(page, name, client) {
  const command = await page.locator(".joining code").textContent();
  assert.ok(!command.includes(members[0]), "the port of the serving member is taken");
  const shown = command.replace(/(?<=-client-urls )\S+/g, client).split(/[\s\\]+/).slice(1);
  // A new member asks any of the others for the list of members. A read brings each one up to date.
  for (const member of members) await call("v3/kv/range", { key: base64("any") }, member);
  const [binary, ...options] = process.env.SERVER.split(" ");
  const own = ["--data-dir", `${process.env.FILES}/${name}`, "--log-level", "fatal"];
  started.push(spawn(binary, [...shown, ...options, ...own], { stdio: ["ignore", "ignore", "inherit"] }));
}

async function overview(options) {
  const page = await open("overview", options);
  await editing(page);
  return page;
}

async function choose(page, member, action) {
  await page.getByRole("button", { name: `Actions for ${member}` }).press("Enter");
  await picture(page, "member-menu");
  await page.getByRole("button", { name: action }).press("Enter");
}

async function add(page, name, url) {
  await page.getByRole("dialog").getByLabel("Name").fill(name);
  await page.getByLabel("Peer URL").fill(url);
  await picture(page, "member-add");
  await confirm(page, "Add a member");
  await page.getByRole("heading", { name: `${name} joins the cluster` }).waitFor();
}

const list = async () => (await call("v3/cluster/member/list")).members;
const are = (names) => until(async () => (await list()).map((m) => m.name).sort().join(" ") === names, `members: ${names}`);

test("a certificate that ends soon is a thing to do", async () => {
  const page = await open("overview");
  await page.locator(".finding", { hasText: /m3: .*certificate/ }).waitFor();
});

test("the page of a follower makes another follower the leader", async () => {
  const old = await leader();
  const [here, next] = ["m1", "m2", "m3"].filter((name) => name !== old);
  const page = await overview({ member: members[here[1] - 1] });
  await choose(page, next, "Make it the leader");
  await confirm(page, "Make it the leader");
  await until(async () => (await leader()) === next, `${next} leads`);
});

test("a spare shows why it waits", async () => {
  const [binary, ...options] = process.env.SERVER.split(" ");
  const own = `--autopilot --name m9 --zone c --cluster-size 3 --join ${(await list())[0].peerURLs[0]}
    --listen-peer-urls ${peer5} --initial-advertise-peer-urls ${peer5} --listen-client-urls ${client5}
    --advertise-client-urls ${client5} --data-dir ${process.env.FILES}/m9`;
  started.push(spawn(binary, [...options, ...own.split(/\s+/)], { stdio: "ignore" }));
  const page = await open("overview");
  await page.getByText("m9 (c) waits: it is a spare").waitFor();
  await page.getByText("tolerates 1 failure").waitFor();
  started.pop().kill("SIGKILL");
  await page.getByText("m9 (c) waits").waitFor({ state: "detached" });
});

test("a member is added, and removed before it has started", async () => {
  const page = await overview();
  await page.getByRole("button", { name: "Add a member" }).press("Enter");
  assert.match(await page.getByLabel("Peer URL").getAttribute("placeholder"), /^https:/);
  await add(page, "m4", peer4);
  await page.getByRole("row", { name: /^m4 not started yet/ }).waitFor();
  assert.equal(await page.locator(".finding", { hasText: "member remove" }).count(), 0);
  const second = await open("overview");
  await second.locator(".joining code", { hasText: peer4 }).first().waitFor();
  await second.getByText("Put the name of the new member in the place of").waitFor();
  await picture(second, "member-second-browser");
  await choose(page, "m4", "Remove from the cluster");
  await confirm(page, "Remove m4");
  await are("m1 m2 m3");
});

test("a learner is promoted", async () => {
  const { member } = await call("v3/cluster/member/add", { peerURLs: [peer4], isLearner: true });
  const page = await open(`overview?id=${BigInt(member.ID).toString(16)}&name=m4`);
  await editing(page);
  await start(page, "m4", client4);
  await page.getByRole("row", { name: /^m4 Learner \w+ 0 / }).waitFor();
  await choose(page, "m4", "Make it a voter");
  await confirm(page, "Make it a voter");
  await page.getByRole("row", { name: /^m4 (Follower|Leader)/ }).waitFor();
});

test("a member is replaced, even if the user leaves the page in between", async () => {
  const page = await overview();
  await choose(page, "m4", "Replace");
  await add(page, "m5", peer5);
  await picture(page, "member-steps");
  const leave = page.getByRole("button", { name: "Remove m4" });
  assert.equal(await leave.count(), 0, "the old member stays until the new one votes");
  for (const name of ["Keys", "Overview"]) await page.getByRole("link", { name, exact: true }).click();
  await page.reload();
  await editing(page);
  await choose(page, "m1", "Remove from the cluster");
  const elsewhere = await page.getByRole("link", { name: "Open the console of m2" }).getAttribute("href");
  assert.match(elsewhere, /#\/overview\?id=\w+&name=m5&old=\w+$/, "the steps go along to another member");
  await page.keyboard.press("Escape");
  await start(page, "m5", client5);
  await leave.waitFor();
  await page.reload();
  await page.getByText("m4 stays until you remove it. Switch editing on").waitFor();
  await picture(page, "member-last-step");
  await editing(page);
  await leave.press("Enter");
  await confirm(page, "Remove m4");
  await are("m1 m2 m3 m5");
});

test("the member that serves the page leaves its removal to another one", async () => {
  const page = await overview();
  await choose(page, "m1", "Remove from the cluster");
  const { ID } = (await list()).find((m) => m.name === "m1");
  const command = await page.getByText(`member remove ${BigInt(ID).toString(16)}`).textContent();
  // Later tests need m1, so the command gets an ID that no member has.
  const args = [...command.split(" ").slice(1, -1), "1", `--cacert=${process.env.FILES}/ca.pem`, "--user=root:stone"];
  assert.match(String(spawnSync(process.env.SERVER.split(" ")[0], args).stderr), /member not found/);
  await picture(page, "member-leaving");
  await page.getByRole("link", { name: "Open the console of m2" }).click();
  await page.waitForURL(`${members[1]}/ui/#/overview`);
  await are("m1 m2 m3 m5");
});

test("a lost member is removed before it is replaced", async () => {
  started.at(-1).kill("SIGKILL");
  const page = await overview();
  await choose(page, "m5", "Replace");
  await confirm(page, "Remove m5");
  await page.getByRole("heading", { name: "Remove m5 from the cluster?" }).waitFor();
  await confirm(page, "Remove m5");
  await are("m1 m2 m3");
});
