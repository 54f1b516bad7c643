import assert from "node:assert/strict";
import { test } from "node:test";
import { load } from "./load.mjs";

const { doubtOf, rights, t } = await load("parts/none.tsx", "cluster.ts", "texts/texts.ts");

test("an empty list says none only if that is known", () => {
  assert.equal(doubtOf({ below: ["own/"] }), t.none.unknown, "the rights have not come yet");
  rights.value = { root: false, readable: [{ key: btoa("own/"), range_end: btoa("own0") }], writable: [] };
  for (const [reach, doubt] of [
    [{ below: ["own/a"] }, ""],
    [{ below: [""] }, t.none.hidden],
    [{ below: ["own/", "records/own/"] }, t.none.hidden],
    [{ hidden: true }, t.none.hidden],
    [{ below: ["own/"], cut: true }, t.none.cut],
    [{ below: ["own/"], unknown: true }, t.none.unknown],
  ]) {
    assert.equal(doubtOf(reach), doubt, JSON.stringify(reach));
  }
});
