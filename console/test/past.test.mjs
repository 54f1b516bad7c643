import assert from "node:assert/strict";
import { test } from "node:test";
import { load } from "./load.mjs";

const { inOrder, recordOf } = await load("past.ts");

test("a record of the local history keeps its lease, and times keep their order", () => {
  assert.equal(recordOf(btoa(`\x0a\x01k\x30${"\xff".repeat(8)}\x7f`)).lease, "9223372036854775807");
  const times = inOrder([{ time: "16" }, {}, { time: "17" }, { time: "3" }]).map((v) => v.time);
  assert.deepEqual(times, ["16", undefined, "16", "3"]);
});
