// Helpers of the tests: a browser, pages that may have no errors, and calls of the members without the console.
import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdirSync, readFileSync } from "node:fs";
import { Agent, request } from "node:https";
import { createServer } from "node:net";
import { json } from "node:stream/consumers";
import { chromium } from "../../../console/node_modules/playwright-core/index.mjs";

export const members = process.env.MEMBERS.split(" ");
export const pids = (process.env.PIDS ?? "").split(" ").filter(Boolean).map(Number);

const root = process.getuid() === 0;
export const browser = await chromium.launch({
  executablePath: process.env.CHROMIUM ?? "/usr/bin/chromium",
  // Without a graphics card, Chromium would emulate one.
  args: ["--disable-gpu", "--disable-quic", ...(root ? ["--no-sandbox"] : [])],
});

/** Errors of all pages, such as a script that the security policy refused. */
const errors = [];

/** noErrors ends a test. It closes the pages, which would go on asking the members. */
export async function noErrors() {
  const found = errors.splice(0);
  for (const context of browser.contexts()) await context.close();
  errors.length = 0;
  assert.deepEqual(found, []);
}

const patience = 1000 * Number(process.env.PATIENCE); // from test/testtime/wait.sh

const file = (name) => readFileSync(`${process.env.FILES}/${name}.pem`);
const pair = (name) => ({ cert: file(name), key: file(`${name}-key`) });

/**
 * open opens a view of the console in a new tab without a past. root is signed in, unless signedIn is false.
 * m3 needs a certificate: that of "ann", or "client", which names no user.
 */
export async function open(hash = "", { member = members[0], signedIn = true, certificate, before, clock, ...options } = {}) {
  const context = await browser.newContext({
    viewport: { width: 1440, height: 860 }, locale: "en-GB", colorScheme: "light", ignoreHTTPSErrors: true,
    clientCertificates: certificate && [{ origin: members[2], ...pair(certificate) }], ...options,
  });
  if (signedIn) {
    await context.addInitScript((token) => location.host && sessionStorage.setItem("cairn-token", token), token);
  }
  if (before) await context.addInitScript(before);
  if (clock) await context.clock.install();
  const page = await context.newPage();
  context.setDefaultTimeout(patience);
  page.on("pageerror", (e) => {
    console.error(e.stack); // a test that waits for this page in vain does not reach noErrors
    errors.push(e.stack);
  });
  page.on("dialog", (d) => {
    if (d.type() === "beforeunload") return d.accept(); // a form has text that is not saved
    errors.push(`a script of a key or value ran: ${d.message()}`);
  });
  page.on("console", (m) => {
    // The browser reports each answer that is an error. The page shows what they mean.
    if (["error", "warning"].includes(m.type()) && !m.text().startsWith("Failed to load resource")) errors.push(m.text());
  });
  await page.goto(`${member}/ui/#/${hash}`);
  return page;
}

export async function editing(page) {
  await page.getByRole("button", { name: "Editing: off" }).click();
  await page.getByRole("button", { name: "EDITING", exact: true }).waitFor();
}

/**
 * polls lets a page that was opened with `clock` ask for the state of the cluster n times, and for the path `also`.
 * It ends when the page has drawn the answers.
 */
export async function polls(page, n, also) {
  for (let i = 0; i < n; i++) {
    const answers = ["inspect/cluster", also].filter(Boolean).map((path) =>
      page.waitForResponse((r) => r.url().includes(path)).then((r) => r.finished()));
    await Promise.all([...answers, page.clock.fastForward(also ? 5000 : 2000)]);
    await page.evaluate(() => new Promise(requestAnimationFrame));
  }
}

/** confirm presses a button of a dialog that names the cluster. */
export const confirm = (page, name) =>
  page.getByRole("dialog").filter({ hasText: "prod-eu" }).last().getByRole("button", { name, exact: true }).click();

/** picture saves the page if SCREENSHOTS names a directory. */
export async function picture(page, name) {
  const dir = process.env.SCREENSHOTS;
  if (!dir) return;
  mkdirSync(dir, { recursive: true });
  await page.screenshot({ path: `${dir}/${name}.png` });
}

/** freeAddress returns HOST:PORT for a server of a test. */
export async function freeAddress() {
  const probe = createServer().listen(0, "127.0.0.1");
  await once(probe, "listening");
  const { port } = probe.address();
  await once(probe.close(), "close");
  return `127.0.0.1:${port}`;
}

export const base64 = (bytes) => Buffer.from(bytes).toString("base64");

const agent = new Agent({ ca: file("ca"), ...pair("client"), keepAlive: true, timeout: 5000 });
let token = "";

/** send sends a request as root, and returns the response as a stream. */
export function send(url, body, options = {}) {
  const headers = token ? { Authorization: token } : {};
  return new Promise((answered, failed) => {
    request(url, { method: "POST", agent, headers, ...options }, answered).on("error", failed).end(JSON.stringify(body));
  });
}

export async function call(path, body = {}, member = members[0]) {
  const r = await send(`${member}/${path}`, body);
  const answer = await json(r);
  if (r.statusCode !== 200) throw new Error(`${path}: ${answer.message}`);
  return answer;
}

({ token } = await call("v3/auth/authenticate", { name: "root", password: "stone" }));

export const manyName = (i) => `many/${String(i).padStart(8, "0")}`;

/** fill writes n keys. pairOf returns the name and the value of each one. */
export async function fill(n, pairOf = (i) => [manyName(i), "x"]) {
  for (let i = 0; i < n; i += 2500) {
    const success = Array.from({ length: Math.min(2500, n - i) }, (_, j) => {
      const [key, value] = pairOf(i + j).map(base64);
      return { request_put: { key, value } };
    });
    await call("v3/kv/txn", { success }, members[1]);
  }
  await get("any"); // m1 has all of them after a read
}

/** leader returns the name of the member that leads. */
export const leader = (member) => until(async () => {
  const { members } = await call("v3/cluster/member/list", {}, member);
  const { leader } = await call("v3/maintenance/status", {}, member);
  return members.find((m) => m.ID === leader)?.name;
}, "a member leads");

export const put = (key, value, lease) => call("v3/kv/put", { key: base64(key), value: base64(value), lease });

export async function get(key) {
  const { kvs } = await call("v3/kv/range", { key: base64(key) });
  return kvs?.[0] && { ...kvs[0], value: Buffer.from(kvs[0].value ?? "", "base64") };
}

/** until waits until check returns something true, and returns that. */
export async function until(check, what) {
  for (const end = Date.now() + patience; Date.now() < end; await new Promise((r) => setTimeout(r, 100))) {
    const found = await check();
    if (found) return found;
  }
  assert.fail(`this did not happen: ${what}`);
}
