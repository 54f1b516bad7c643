import assert from "node:assert/strict";
import { test } from "node:test";
import sizes from "../../internal/base/bytesize/testdata/sizes.json" with { type: "json" };
import { load } from "./load.mjs";

const { typedCount, typedSize, parseSize } = await load("figures.ts");

test("a size means what it means to the commands", () => {
  for (const [text, bytes] of Object.entries(sizes.valid)) assert.equal(typedSize(text), bytes, text);
  for (const text of sizes.invalid) assert.equal(parseSize(text), undefined, text);
});

test("a size that the commands read in another base, or that JSON would round, is refused", () => {
  for (const text of ["010", "0x10", "9007199254740993"]) assert.throws(() => typedSize(text), /such as 50MB/, text);
});

test("a count has only digits", () => {
  assert.deepEqual(["", " 90 "].map(typedCount), [undefined, 90]);
  for (const text of ["5m", "1.5", "1e3", "-1", "1,000", "9".repeat(22)]) {
    assert.throws(() => typedCount(text), /whole number/, text);
  }
});

test("a size is edited as it was typed, and an age is not rounded to the next hour", async () => {
  const { exactSize, parseSize } = await load("figures.ts");
  for (const text of ["50MB", "2GiB", "1500kB", "1234"]) assert.equal(exactSize(parseSize(text)), text);
  const { span } = await load("format.ts");
  assert.deepEqual([5400, 3600, 60 * 3600].map(span), ["1.5 h", "1 h", "2.5 d"]);
});
