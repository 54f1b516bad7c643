import assert from "node:assert/strict";
import { test } from "node:test";
import { load } from "./load.mjs";

const { joinLines, pasteLines, splitLines } = await load("value/lineends.ts");

function* texts(length) {
  yield "";
  if (length > 0) for (const rest of texts(length - 1)) for (const c of "a\r\n\ufeff") yield c + rest;
}

test("each text comes back from the editor as it was, also after a paste over all of it", () => {
  for (const text of texts(6)) {
    assert.equal(joinLines(splitLines(text)), text);
    for (const ends of ["lf", "crlf"]) assert.equal(joinLines(pasteLines(text, { text: "", ends })), text);
  }
});

test("lines that are pasted between others get their ends", () => {
  assert.equal(joinLines(pasteLines("a\r\nb", splitLines("x\ny"))), "a\nb");
  assert.equal(joinLines(pasteLines("a\nb", splitLines("x\r\ny"))), "a\r\nb");
});
