import assert from "node:assert/strict";
import { test } from "node:test";
import { load } from "./load.mjs";

document.querySelector = () => ({ content: "{}" }); // the settings in the page
const { createKey } = await load("kv.ts");

/** revokes creates a key with a TTL at a member that gives this response to the transaction. */
async function revokes(t, response) {
  const paths = [];
  t.mock.method(globalThis, "fetch", async (path) => {
    paths.push(String(path));
    return String(path).endsWith("kv/txn") ? response : Response.json({ ID: "7" });
  });
  await createKey("k", "v", "30").catch(() => {});
  assert.match(paths[1], /kv\/txn$/);
  return paths.some((path) => path.endsWith("lease/revoke"));
}

const failure = (code, message, status) => Response.json({ code, message }, { status });

for (const [name, response, want] of [
  ["a key that is written keeps its lease", Response.json({ succeeded: true, header: { revision: "2" } }), false],
  ["a key that exists leaves no lease", Response.json({ header: { revision: "2" } }), true],
  ["a refused key leaves no lease", failure(7, "etcdserver: permission denied", 403), true],
  ["a key that may be written keeps its lease", failure(14, "etcdserver: request timed out", 503), false],
])
  test(name, async (t) => assert.equal(await revokes(t, response), want));
