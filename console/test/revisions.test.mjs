import assert from "node:assert/strict";
import { test } from "node:test";
import { load } from "./load.mjs";

const { union, without } = await load("undo/revisions.ts");

test("a union ascends, and joins neighbors", () => {
  assert.equal(union(["12", undefined, "5-9,13", "6-7", "x"]), "5-9,12-13");
  assert.equal(union([]), "");
});

test("revisions are taken out of a list", () => {
  assert.equal(without("5-9,12,20-22", "2,6,8-20"), "5,7,21-22");
  assert.equal(without("5", "5"), "");
  assert.equal(without(undefined, "5"), "");
});
