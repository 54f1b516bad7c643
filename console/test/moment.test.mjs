import assert from "node:assert/strict";
import { test } from "node:test";
import { load } from "./load.mjs";

const { parseMoment } = await load("undo/moment.ts");
const now = new Date(2027, 5, 3, 12, 0);

test("a moment is a revision, or a local time in the past", () => {
  assert.equal(parseMoment(" rev:812 ", now), 812);
  assert.equal(parseMoment("1,812", now), 1812);
  assert.deepEqual(parseMoment("9:05", now), new Date(2027, 5, 3, 9, 5));
  assert.deepEqual(parseMoment("2027-01-31 14:05:30.5", now), new Date(2027, 0, 31, 14, 5, 30, 500));
  for (const text of ["", "0", "-1", "12:01", "9:61", "2027-02-31 10:00", "9:05 UTC", "yesterday"]) {
    assert.equal(parseMoment(text, now), undefined, text);
  }
});
