import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { load } from "./load.mjs";

const { call } = await load("api.ts");

const cases = JSON.parse(readFileSync(`${import.meta.dirname}/../../internal/wire/retry/testdata/outcomes.json`));

/** errorOf returns the error of a call that gets an answer, or none. */
function errorOf(t, path, answer) {
  t.mock.method(globalThis, "fetch", async () => answer ?? Promise.reject(new TypeError("Failed to fetch")));
  return call(path).then(assert.fail, (e) => e);
}

test("only a lost answer may have been made, by the rule of the Go client", async (t) => {
  for (const { code, message, unknown } of cases) {
    const error = await errorOf(t, "v3/kv/txn", Response.json({ code, message }, { status: 503 }));
    assert.equal(error.unanswered, unknown, message);
  }
});

test("only a member can say that it has refused a call", async (t) => {
  assert.ok((await errorOf(t, "v3/kv/txn")).unanswered);
  assert.ok((await errorOf(t, "v3/kv/txn", new Response("etcdserver: no leader", { status: 502 }))).unanswered);
  assert.ok(!(await errorOf(t, "v3/kv/txn", new Response("too large", { status: 413 }))).unanswered);
});

test("a read without an answer has changed nothing", async (t) => {
  const reads =
    "v3/kv/range v3/auth/user/list cairn/v1/limits/list cairn/v1/inspect/keys ui/queue/count ui/undo/preview";
  const writes = "v3/kv/txn v3/auth/user/grant cairn/v1/limits/set ui/queue/remove ui/undo/apply ui/rollout/retry";
  for (const path of reads.split(" ")) assert.equal((await errorOf(t, path)).unanswered, false, path);
  for (const path of writes.split(" ")) assert.equal((await errorOf(t, path)).unanswered, true, path);
});
