import assert from "node:assert/strict";
import { test } from "node:test";
import { load } from "./load.mjs";

const { covers, narrowed, overlaps } = await load("rights.ts");

const root = { root: true, readable: [] };
const reader = (...ranges) => ({
  root: false,
  readable: ranges.map(([key, end = ""]) => ({ key: btoa(key), range_end: btoa(end) })),
});

test("rights are narrowed only if something that was readable is refused", () => {
  for (const [before, now, want] of [
    [root, root, false],
    [reader(["a", "b"]), root, false],
    [root, reader(["\0", "\0"]), true], // the audit log is only for root
    [reader(["a", "b"]), reader(["a", "b"], ["x"]), false],
    [reader(["a"]), reader(["a", "b"]), false],
    [reader(["a", "\xff\xff"]), reader(["a", "\0"]), false],
    [reader(), reader(), false],
    [reader(["a", "b"]), reader(["a"]), true],
    [reader(["a", "\0"]), reader(["a", "\xff\xff"]), true],
    [reader(["a", "d"]), reader(["a", "b"], ["c", "d"]), true],
    [reader(["a"]), reader(), true],
  ]) {
    assert.equal(narrowed(before, now), want, JSON.stringify([before, now]));
  }
});

test("a permission covers a key or a prefix, or only a part of it", () => {
  const { readable } = reader(["app/", "app0"], ["one"], ["z", "\0"]);
  for (const [key, end, want] of [
    ["app/x", "", [true, true]],
    ["app/", "app0", [true, true]],
    ["a", "b", [false, true]],
    ["one", "", [true, true]],
    ["one", "onf", [false, true]],
    ["one/x", "", [false, false]],
    ["\xff", "\0", [true, true]],
    ["\0", "\0", [false, true]],
  ]) {
    const wanted = { key: btoa(key), range_end: btoa(end) };
    assert.deepEqual([covers(readable, wanted), overlaps(readable, wanted)], want, key);
  }
});
