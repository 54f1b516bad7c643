import assert from "node:assert/strict";
import { test } from "node:test";
import { load } from "./load.mjs";

const { colorsOf } = await load("pages/colors.ts");
const members = (names) => [...names].map((id) => ({ id, name: id === "?" ? undefined : id }));

test("members keep their colours when others come and go", () => {
  assert.deepEqual(colorsOf(members("?bcd")), [3, 0, 1, 2]);
  assert.deepEqual(colorsOf(members("abd")), [1, 0, 2]);
});
