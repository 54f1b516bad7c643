// Members fail while somebody looks. This test ends two of three members, so it runs last.
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { after, test } from "node:test";
import { browser, editing, leader, members, open, picture, pids, put } from "./browser.mjs";

after(() => browser.close());

await put("app/color", "blue");
const certificate = "client";
let alive;

test("the leader is killed: its page leads to another member, and the pages of the others go on", async () => {
  const pages = [];
  for (const member of members) {
    const page = await open("keys?k=app/color", { member, certificate });
    await page.locator(".value").waitFor();
    await editing(page);
    pages.push(page);
  }
  const name = await leader();
  const killed = name[1] - 1;
  process.kill(pids[killed], "SIGKILL");
  alive = [0, 1, 2].filter((i) => i !== killed);

  const page = pages[killed];
  const alert = page.getByRole("alert").filter({ hasText: `${name} does not answer` });
  await alert.waitFor();
  assert.match(await page.locator(".value").textContent(), /blue/);
  await alert.getByRole("link").first().click();
  await page.waitForURL((url) => url.href.startsWith(`${members[alive[0]]}/ui/#/keys?`));
  await page.getByRole("link", { name: "Overview" }).click();
  await page.getByRole("row", { name: `${name} does not answer` }).waitFor();
  await page.getByRole("cell", { name: "Leader", exact: true }).waitFor();

  const other = pages[alive[0]];
  await other.keyboard.press("e");
  await other.locator(".editor .cm-merge-b .cm-line").click();
  await other.keyboard.insertText(" sky");
  await other.keyboard.press("Control+S");
  await other.locator(".value", { hasText: "blue sky" }).waitFor();
  await other.getByText("This may be old.").waitFor({ state: "detached" });
  for (const p of pages) await p.context().close();
});

test("without a majority, the page says that writes do not work", async () => {
  const page = await open("overview", { member: members[alive[0]] });
  await page.getByRole("heading", { name: /^Works/ }).waitFor();
  process.kill(pids[alive[1]], "SIGKILL");
  await page.getByRole("heading", { name: /^Writes do not work/ }).waitFor();
  await page.getByText("You can read, maybe a little behind.").waitFor();
  await picture(page, "no-majority");
});

test("without a majority, a key shows its value, marked as possibly old", async () => {
  const page = await open("keys?k=app/color", { member: members[alive[0]], certificate });
  await page.locator(".value", { hasText: "blue sky" }).waitFor();
  await page.getByRole("status").filter({ hasText: "This may be old." }).waitFor();
  await picture(page, "no-majority-value");
});

test("without a majority, each page and the sign-in say so, and point to the diagnosis", async () => {
  const member = members[alive[0]];
  const signIn = await open("keys", { member, certificate, signedIn: false });
  const page = await open("access/users", { member, certificate });
  await page.locator(".failure", { hasText: "The cluster has no quorum" }).waitFor();
  assert.doesNotMatch(await page.locator("main").textContent(), /does not answer/);
  await picture(page, "no-majority-users");
  for (const name of ["Keys", "Undo", "Prefixes", "Live", "Services", "Jobs", "Queues", "Locks", "Access", "Limits", "Audit"]) {
    await page.getByRole("navigation", { name: "Pages" }).getByRole("link", { name }).click();
    await page.getByRole("heading", { name, level: 1 }).waitFor();
    await page.getByRole("alert").filter({ hasText: "no quorum" }).getByRole("link").waitFor();
  }
  await page.getByRole("link", { name: "See the diagnosis" }).click();
  await page.locator(".finding.severe").first().waitFor();

  const [program, ...args] = (await signIn.getByText(/^cairn doctor /).textContent()).split(" ");
  await picture(signIn, "no-majority-sign-in");
  assert.equal(program, "cairn");
  const own = ["cacert ca", "cert client", "key client-key"].map((o) => `--${o.replace(" ", `=${process.env.FILES}/`)}.pem`);
  const { stdout } = spawnSync(process.env.SERVER.split(" ")[0], [...args, ...own, "--user=root:stone"], { encoding: "utf8" });
  assert.match(stdout, /SEVERE +cluster: the majority is lost/);
});
