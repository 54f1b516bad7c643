import assert from "node:assert/strict";
import { test } from "node:test";
import { load } from "./load.mjs";

const { endingOf } = await load("value/ending.ts");

test("an ending that no member remembers is known only for a key without a lease", () => {
  assert.equal(endingOf({ deleted: true, ending: "EXPIRED" }, { lease: "7" }), "EXPIRED");
  assert.equal(endingOf({ deleted: true }, { lease: "7" }), "UNKNOWN");
  assert.equal(endingOf({ deleted: true }, undefined), "UNKNOWN");
  assert.equal(endingOf({ deleted: true }, { deleted: true }), "UNKNOWN");
  assert.equal(endingOf({ deleted: true }, {}), "DELETED");
});
