// Users: the login, what a user with few rights sees, and the page Access.
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { after, afterEach, test } from "node:test";
import { base64, browser, call, editing, members, noErrors, open, picture, put, until } from "./browser.mjs";

const auth = (path, body) => call(`v3/auth/${path}`, body);

await put("app/color", "blue");
await put("secret/door", "1234");
await auth("role/add", { name: "readers" });
await auth("role/grant", { name: "readers", perm: { permType: "READ", key: base64("app/"), range_end: base64("app0") } });
await auth("user/add", { name: "ann", password: "pebble" });
await auth("user/grant", { user: "ann", role: "readers" });

afterEach(noErrors);
after(() => browser.close());

const signIn = async (page, name, password) => {
  await page.getByRole("dialog").getByLabel("User").fill(name);
  await page.getByLabel("Password").fill(password);
  await page.getByRole("button", { name: "Sign in" }).click();
};

test("a user sees what the user may read, and nothing else", async () => {
  const page = await open("keys", { signedIn: false });
  await signIn(page, "ann", "wrong");
  await page.getByText("Name or password is wrong.").waitFor();
  await signIn(page, "ann", "pebble");
  await page.getByRole("treeitem").getByText("app/").waitFor();
  assert.doesNotMatch(await page.locator("main").innerText(), /secret/);
  const menu = async (name) => {
    await page.getByRole("button", { name: "Actions for these keys" }).click();
    await page.getByRole("button", { name }).click();
  };
  const [file] = await Promise.all([page.waitForEvent("download"), menu("Export")]);
  assert.ok((await (await file.createReadStream()).toArray()).join("").includes(base64("app/color")));
  await put("app/gone", "1");
  await call("v3/kv/deleterange", { key: base64("app/gone") });
  await menu("Undo changes");
  await page.getByRole("link", { name: "app/", exact: true }).click();
  await page.getByRole("row", { name: "app/gone" }).getByText("you may not write it").waitFor();
  await page.goto(page.url().replace(/#.*/, "#/keys?k=secret/door"));
  await page.getByText("You may not see or do this.").waitFor();
  await page.getByRole("button", { name: "ann" }).waitFor();
  for (const name of ["Limits", "Audit"]) assert.equal(await page.getByRole("link", { name }).count(), 0);

  await page.reload();
  await page.getByText("You may not see or do this.").waitFor(); // still signed in
  const stored = await page.evaluate(() => JSON.stringify([document.cookie, { ...localStorage }]));
  assert.doesNotMatch(stored, /pebble|token/);

  await page.getByRole("button", { name: "ann" }).click();
  await page.getByRole("button", { name: "Sign out ann" }).click();
  await page.getByRole("button", { name: "Sign in" }).waitFor();
  assert.equal(await page.evaluate(() => sessionStorage.getItem("cairn-token")), null);
});

test("a user is not offered the v2 API, which takes only the token of root", async () => {
  const page = await open("keys", { signedIn: false });
  await signIn(page, "ann", "pebble");
  await page.getByRole("treeitem").getByText("app/").waitFor();
  assert.equal(await page.locator("option", { hasText: "v2" }).count(), 0);
  await editing(page);
  await page.evaluate(() => (location.hash = "#/keys?v=2"));
  await page.getByText("You may not see or do this.").waitFor();
  assert.equal(await page.getByRole("button", { name: "New key" }).count(), 0);
});

test("root asks who may do what, and gives a role", async () => {
  const page = await open("access?user=ann&k=app/color", { signedIn: false });
  await signIn(page, "root", "stone");
  await page.getByText("role readers has read on app/*").first().waitFor();
  await page.getByRole("combobox", { name: "Permission" }).selectOption("write");
  await page.getByText("No role of this user allows it.").waitFor();

  await page.getByRole("link", { name: "Users" }).click();
  await page.getByRole("cell", { name: "ann" }).waitFor();
  await page.getByRole("button", { name: "Editing: off" }).waitFor();
  await page.keyboard.press("Shift+E");
  await page.getByRole("button", { name: "Add a user" }).click();
  await page.getByLabel("User", { exact: true }).fill("bob");
  await page.getByLabel("Password").fill("gravel");
  await page.getByLabel("Type it again").fill("gravel");
  await page.getByRole("dialog").getByRole("button", { name: "Add a user" }).click();
  await page.getByRole("button", { name: "Actions for bob" }).click();
  await page.getByRole("button", { name: "Give a role" }).click();
  await page.getByRole("dialog").getByRole("combobox").selectOption("readers");
  await page.getByRole("dialog").getByRole("button", { name: "Give a role" }).click();
  await page.getByRole("row", { name: /bob readers/ }).waitFor();
});

test("a certificate signs its user in, who sees the events that the user may read", async () => {
  const page = await open("live/events", { member: members[2], signedIn: false, certificate: "ann" });
  await page.getByRole("button", { name: "Sign in with your certificate" }).click();
  await page.getByRole("button", { name: "ann" }).waitFor();
  await until(async () => {
    await put("secret/door", "4321");
    await put("app/color", "red");
    return (await page.getByRole("link", { name: "app/color" }).count()) > 1;
  }, "the page shows changes");
  assert.doesNotMatch(await page.locator("main").innerText(), /secret/);
});

test("a certificate without a user signs nobody in", async () => {
  const page = await open("", { member: members[2], signedIn: false, certificate: "client" });
  await page.getByRole("button", { name: "Sign in with your certificate" }).click();
  await page.getByText("Your certificate names no user").waitFor();
  await picture(page, "login");
});

test("the page of another site gets nothing for the certificate of its visitor", async (t) => {
  const url = `${members[2]}/cairn/v1/session/certificate`;
  const site = createServer((_, w) => w.end(`<!doctype html><form method=post action="${url}"><button>Win</button></form>`));
  await once(site.listen(0, "127.0.0.1"), "listening");
  t.after(() => site.close().closeAllConnections());
  const own = await open("", { member: members[2], signedIn: false, certificate: "ann" });
  const page = await own.context().newPage();
  await page.goto(`http://127.0.0.1:${site.address().port}/`);
  const init = { method: "POST", credentials: "include", headers: { "Cairn-Sign-In": "certificate" } };
  await assert.rejects(page.evaluate(([url, init]) => fetch(url, init), [url, init]), /Failed to fetch/);
  await page.getByRole("button").click();
  await page.getByText("may not change anything on this server").waitFor();
});

test("without users there is no login", async (t) => {
  await auth("disable");
  t.after(() => auth("enable"));
  const page = await open("keys?k=secret/door", { signedIn: false });
  await page.locator(".value").waitFor();
  await page.getByRole("navigation", { name: "Pages" }).getByRole("link", { name: "Access" }).click();
  await page.getByText("Users are off").waitFor();
});
