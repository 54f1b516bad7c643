import assert from "node:assert/strict";
import { test } from "node:test";
import { load } from "./load.mjs";

const { difference } = await load("value/difference.ts");

test("a difference shows what has changed", () => {
  const long = "postgres://shop@db1.internal:5432/shop?pool=";
  for (const [before, after, want] of [
    [
      '{"host":"db1.internal","port":5432,"pool":10}',
      '{"host":"db1.internal","port":5432,"pool":100}',
      "pool: 10 → 100",
    ],
    ['{"a":1,"b":{"c":"x"}}', '{"a":2,"b":{"c":"y"}}', 'a: 1 → 2, c: "x" → "y"'],
    ['{"id":9007199254740992}', '{"id":9007199254740993}', "id: 9007199254740992 → 9007199254740993"],
    ['{"a":1}', '{"a":1,"b":2}', '+ "b": 2'],
    ['{"a":1}', '{"a": 1}', '{"a":1} → {"a": 1}'],
    [`${long}10`, `${long}20`, "…shop?pool=10 → …shop?pool=20"],
    ["a\nb\n", "a\nc\n", "b → c"],
    ["on", "on ", '"on" → "on "'],
    ["", "\x1b", '"" → \\x1b'],
  ]) {
    assert.equal(difference(before, after), want);
  }
});
