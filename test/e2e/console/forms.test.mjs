// Each form, used as a person does: slowly, through a refusal and a lost answer, and with a double click.
import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { after, afterEach, test } from "node:test";
import { browser, editing, noErrors, open, picture, polls } from "./browser.mjs";
import { filters, forms, prepareFilters } from "./formrows.mjs";

const cleanUp = await prepareFilters();
afterEach(noErrors);
after(() => Promise.all([cleanUp(), browser.close()]));

test("each form stands on parts/form.tsx, and has a row", () => {
  const folder = new URL("../../../console/src/", import.meta.url);
  const files = readdirSync(folder, { recursive: true }).filter((f) => /\.tsx?$/.test(f) && f !== "parts/form.tsx");
  const read = (f) => readFileSync(new URL(f, folder), "utf8");
  // The search changes nothing, and console.test.mjs types into it. The other inputs take no text.
  const rawField = /<(form|textarea)\b|<input\s+(?!\s|type="(checkbox|datetime-local)")/;
  assert.deepEqual(files.filter((f) => rawField.test(read(f))), ["search.tsx"]);
  const source = files.map(read).join("\n");
  const names = (use) => [...new Set([...source.matchAll(use)].map((m) => m[1]))].sort();
  assert.deepEqual(names(/\buseForm(?:<.*?>)?\(\s*"?([^",]*)/g), Object.keys(forms).sort());
  assert.deepEqual(names(/<Filter\s+(?:name="([^"]*)")?/g), Object.keys(filters).sort());
});

const fieldOf = (form, label, text) =>
  text.choice ? form.getByRole("combobox", { name: label }) : form.getByLabel(label, { exact: true }).last();

const textOf = (field) => field.evaluate((e) => e.value ?? [...e.children].filter((l) => l.matches(".cm-line")).map((l) => l.textContent).join("\n"));

/** type types the first half of each text, and the rest after the pause. */
async function type(page, fields, pause) {
  for (const [field, text] of fields) {
    if (text.choice) await field.selectOption(text.choice);
    else await field.press("Control+A").then(() => page.keyboard.insertText(text.slice(0, text.length / 2)));
  }
  await pause();
  for (const [field, text] of fields.filter(([, text]) => !text.choice).reverse()) {
    if (field !== fields.at(-1)[0]) await field.press("End"); // the last one must have kept the focus
    await page.keyboard.type(text.slice(text.length / 2));
  }
}

async function fillIn(page, name, row, pause) {
  await row.enter?.(page);
  const form = page.locator(`[data-form="${name}"]`);
  const fields = Object.entries(row.fields).map(([label, text]) => [fieldOf(form, label, text), text]);
  await type(page, fields, pause);
  const isAsTyped = async (when) => {
    for (const [field, text] of fields) assert.equal(await textOf(field), text.choice ?? text, when);
  };
  await isAsTyped("after the polls");
  return { form, submit: form.locator("[type=submit]"), isAsTyped };
}

/** meddle stands between the page and the member for the requests that make the change. It counts them. */
async function meddle(page, row) {
  const way = { sent: 0, handle: undefined };
  await page.route((url) => url.pathname.includes(row.sends), (route) => {
    if (route.request().method() === "GET") return route.continue();
    way.sent++;
    return way.handle ? way.handle(route) : route.continue();
  });
  return way;
}

async function refusalAndDoubleClick(page, name, row, way) {
  // The sign-in has no polls.
  const pause = (n) => (row.signedIn === false ? page.clock.fastForward(5000) : polls(page, n, row.polls));
  const { form, submit, isAsTyped } = await fillIn(page, name, row, () => pause(2));
  way.handle = (route) => route.fulfill({ status: 400, json: { code: 3, message: "refused by the test" } });
  await submit.click();
  await form.getByRole("alert").getByText("refused by the test").waitFor();
  await pause(1);
  await isAsTyped("after a refusal");
  await picture(page, `form-${name}`);

  // The answer waits for both clicks, and for one more try, as by the key Enter.
  let release;
  const pressed = new Promise((resolve) => (release = resolve));
  Object.assign(way, { sent: 0, handle: (route) => pressed.then(() => route.continue()) });
  await submit.dblclick();
  await page.evaluate((name) => document.querySelector(`[data-form="${name}"]`)?.requestSubmit(), name);
  release();
  if (!row.reads) await form.waitFor({ state: "detached" });
  await row.saved(page);
  assert.equal(way.sent, 1);
}

async function lostAnswer(page, name, row, way) {
  await page.evaluate(() => (location.hash = "#/locks"));
  await page.locator("main.locks").waitFor();
  await page.evaluate((at) => (location.hash = `#/${at}`), row.at);
  const { form, submit, isAsTyped } = await fillIn(page, name, row, () => {});
  way.handle = (route) => route.fetch().then(() => route.abort());
  await submit.click();
  await form.getByText("The change may have been made").waitFor();
  await isAsTyped("after a lost answer");
  way.handle = undefined;
  await submit.click();
  await form.waitFor({ state: "detached" });
  await row.saved(page);
}

for (const [name, rowOf] of Object.entries(forms)) {
  test(`the form ${name} loses nothing, and sends nothing twice`, async () => {
    const row = rowOf("slow");
    await row.before?.();
    const page = await open(row.at, { signedIn: row.signedIn, clock: true });
    if (row.signedIn !== false) await editing(page);
    const way = await meddle(page, row);
    await refusalAndDoubleClick(page, name, row, way);
    await row.after?.();
    if (row.signedIn === false || row.reads || row.counts) return;

    const again = rowOf("lost");
    await again.before?.();
    await lostAnswer(page, name, again, way);
    await again.after?.();
  });
}

for (const [name, row] of Object.entries(filters)) {
  test(`the filter ${name} loses nothing, and the view follows it`, async () => {
    const page = await open(row.at, { clock: true });
    await row.enter?.(page);
    const field = page.locator(`[data-form="${name}"]`);
    await type(page, [[field, row.text]], () => polls(page, 2));
    await page.getByText(row.shows).first().waitFor();
    await polls(page, 1);
    assert.equal(await textOf(field), row.text);
  });
}
