import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { load } from "./load.mjs";

const { Tree } = await load("pages/keylist.ts");

const names = Array.from({ length: 1000 }, (_, i) => `a/${1000 + i}`);
let open = 0; // requests whose answers the tree has not got

/** This member has one large folder. */
globalThis.fetch = async (_, { body }) => {
  const { from = "", limit } = JSON.parse(body);
  const rest = names.filter((name) => name >= atob(from)).map(btoa);
  const page = { children: rest.slice(0, limit).map((name) => ({ name, is_key: true })), next: rest[limit] };
  open++;
  await setImmediate();
  open--;
  return { ok: true, headers: new Headers(), text: async () => JSON.stringify(page) };
};

async function rowsOf(tree) {
  do await setImmediate();
  while (open > 0);
  return tree.nodes.map((n) => n.more ?? n.name);
}

test("the tree has a row for each key that it reveals", async () => {
  const tree = new Tree("a/", "/");
  // The first one comes while the tree loads. The last one begins the page after the loaded rows.
  for (const key of ["a/1900", "a/1500", "a/1699", "a/1700"]) {
    tree.reveal(key);
    const rows = await rowsOf(tree);
    assert.ok(rows.includes(key), key);
    assert.equal(rows[0], "before", key);
  }
});

test("a key beyond the last one leaves the folder at its start", async () => {
  const tree = new Tree("a/", "/");
  tree.reveal("a/gone");
  assert.equal((await rowsOf(tree))[0], "a/1000");
});
