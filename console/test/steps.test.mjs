import assert from "node:assert/strict";
import { test } from "node:test";
import { load } from "./load.mjs";

document.querySelector = () => ({ content: "{}" }); // the settings in the page
const { steps, writeAll } = await load("jobs/steps.ts");
const { Tally } = await load("jobs/tally.ts");
const { partsOf, Undoing } = await load("undo/apply.ts");

const write = (key, size = 1) => ({
  guards: [{ key, revision: 0, otherwise: "exists" }],
  operations: [{ request_put: { key, value: "x".repeat(size) } }],
});
const many = (n) => Array.from({ length: n }, (_, i) => write(`k${i}`));
const lengths = (writes) => [...steps(writes)].map((part) => part.length);

test("a transaction has few keys, each of them once, and a large value is alone", () => {
  assert.deepEqual(lengths([]), []);
  assert.deepEqual(lengths(many(130)), [60, 60, 10]);
  assert.deepEqual(lengths([300_000, 1_400_000, 1, 1].map((size, i) => write(`k${i}`, size))), [1, 1, 2]);
  assert.deepEqual(lengths(["a", "b", "a"].map((key) => write(key))), [2, 1]);
});

const refusal = (code, message) => Response.json({ code, message }, { status: 400 });

/** counts writes 130 keys. answer may respond in place of a member that writes all. */
async function counts(t, answer) {
  let n = 0;
  t.mock.method(globalThis, "fetch", async (_, { body }) => {
    const keys = JSON.parse(body).compare.map((c) => c.key);
    return answer(keys, ++n) || Response.json({ succeeded: true });
  });
  const tally = new Tally(130);
  await writeAll(many(130), tally).catch(() => {});
  return [tally.done, Object.fromEntries(tally.left), tally.unknown, tally.notTried];
}

const exists = (keys) =>
  keys.includes("k7") &&
  Response.json({
    responses: keys.map((key) => ({ response_range: key === "k7" ? { kvs: [{ mod_revision: "5" }] } : {} })),
  });

for (const [name, answer, want] of [
  ["a key that exists", exists, [129, { exists: 1 }, 0, 0]],
  ["a forbidden key", (keys) => keys.includes("k7") && refusal(7, "permission denied"), [129, { denied: 1 }, 0, 0]],
  ["a value that is too large", (keys) => keys.includes("k7") && refusal(3, "too large"), [129, { refused: 1 }, 0, 0]],
  ["a low limit of operations", (keys) => keys.length > 8 && refusal(3, "too many operations"), [130, {}, 0, 0]],
  ["a rate limit", (_, n) => n === 2 && refusal(8, "cairn: rate of writes"), [130, {}, 0, 0]],
  ["a full quota", (_, n) => n === 2 && refusal(8, "quota exceeded"), [60, { refused: 60 }, 0, 10]],
  ["a change of leader", (_, n) => n === 2 && refusal(14, "leader changed"), [60, {}, 60, 10]],
  ["an error of a proxy", (_, n) => n === 2 && new Response("<html>", { status: 500 }), [60, {}, 60, 10]],
])
  test(`the counts after ${name}`, async (t) => assert.deepEqual(await counts(t, answer), want));

test("an undo sends all objects of Kubernetes at once, and other keys in the order of their creation", () => {
  const plain = Array.from({ length: 501 }, (_, i) => ({ old: { created: 1000 - i } }));
  const objects = Array.from({ length: 600 }, () => ({ object: {} }));
  const parts = partsOf([...plain, ...objects]);
  assert.deepEqual(parts, [objects, plain.slice(1).reverse(), [plain[0]]]);
});

test("an undo counts the writes of which the member is unsure as unknown", async (t) => {
  const outcome = { written: 100, unsure: 128, left: { "changed-later": 2 }, error: "leader changed" };
  t.mock.method(globalThis, "fetch", async () => Response.json(outcome));
  const ticked = Array.from({ length: 600 }, (_, i) => ({ key: btoa(`k${i}`) }));
  const tally = new Tally(600);
  await assert.rejects(new Undoing("k", { at: 1 }, 2).run(ticked, tally), /leader changed/);
  assert.deepEqual([tally.done, tally.unknown, tally.notTried], [100, 128, 370]);
});
