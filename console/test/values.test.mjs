import assert from "node:assert/strict";
import { test } from "node:test";
import { load } from "./load.mjs";

const { valuesOf } = await load("pages/values.ts");

/** member plays a member that refuses a page with more than so many bytes of values. */
function member(sizes, most) {
  const all = sizes.map((size, i) => ({ key: `big/${String(i).padStart(4, "0")}`, size }));
  globalThis.fetch = async (path, { body }) => {
    if (path.endsWith("access")) return Response.json({});
    const { key, limit } = JSON.parse(body);
    const rest = all.filter((kv) => kv.key >= atob(key));
    const page = rest.slice(0, Number(limit));
    if (page.reduce((n, kv) => n + kv.size, 0) > most)
      return Response.json({ code: 8, message: "cairn: too much: read them in pages" }, { status: 429 });
    const kvs = page.map((kv) => ({ key: btoa(kv.key), value: "A".repeat(kv.size) }));
    return Response.json({ header: { revision: "7" }, kvs, more: rest.length > page.length });
  };
  return all.map((kv) => kv.key);
}

async function names() {
  const found = [];
  for await (const kvs of valuesOf("big/")) found.push(...kvs.map((kv) => atob(kv.key)));
  return found;
}

test("large values after small ones come in smaller pages", async () => {
  const all = member([...Array(600).fill(1), ...Array(40).fill(1000), 1], 3000);
  assert.deepEqual(await names(), all);
});

test("one value that does not fit is an error", async () => {
  member([1, 4000], 3000);
  await assert.rejects(names(), /read them in pages/);
});
