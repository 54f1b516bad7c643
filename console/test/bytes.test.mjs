import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { test } from "node:test";
import { load } from "./load.mjs";

const { asName, fromText, percent, prefixEnd, shellQuote, show, toText, typed, unpercent } = await load("bytes.ts");
const route = await load("route.ts");

// Random bytes of the kinds that go wrong: controls, backslashes, parts of UTF-8.
function* samples() {
  const parts = [
    "a",
    "/",
    "\\",
    "x41",
    "u202e",
    "\\\\",
    "\0",
    "\x1b",
    "\xff",
    "\xe4\xb8",
    "%",
    "%41",
    "&=?#",
    "'",
    '"',
    " ",
    "\n",
    fromText("中"),
    fromText("\u202e"),
    fromText("😀"),
  ];
  let seed = 7;
  const next = (n) => (seed = (seed * 48271) % 2147483647) % n;
  for (let i = 0; i < 3000; i++) yield Array.from({ length: next(7) }, () => parts[next(parts.length)]).join("");
}

test("what is shown can be typed again", () => {
  for (const b of samples()) {
    assert.equal(typed(show(b)), b);
    assert.doesNotMatch(show(b), /[\0-\x1f\u202e]/);
  }
  assert.equal(show("a\x1b[31m\xff"), "a\\x1b[31m\\xff");
  assert.equal(show(fromText("名字\u202e")), "名字\\u202e");
});

test("each character keeps its bytes, also beside a byte that is no text", () => {
  for (let n = 0; n < 0x10000; n++) {
    if (n >= 0xd800 && n < 0xe000) continue; // no characters
    const b = fromText(String.fromCharCode(n));
    assert.equal(typed(show(b)), b);
    assert.equal(typed(show(`${b}\xad`)), `${b}\xad`);
  }
  assert.equal(show(fromText("Donau\u00addampf")), "Donau\\u00addampf");
  assert.equal(show("Donau\xaddampf"), "Donau\\xaddampf");
  assert.equal(asName(typed(show(fromText("corp\\ann\u00ad")))), "corp\\ann\u00ad");
});

test("an address keeps every byte", () => {
  for (const b of samples()) {
    assert.equal(unpercent(percent(b)), b);
    const { page, params } = route.parseRoute(route.address("keys", { k: b, p: "x" }));
    assert.deepEqual([page, params.k ?? ""], ["keys", b]);
  }
});

test("the shell gets the same bytes", () => {
  let n = 0;
  for (const b of samples()) {
    if (n++ % 50 > 0 || b.includes("\0")) continue; // no argument of a command can hold a zero
    const out = execFileSync("bash", ["-c", `printf %s ${shellQuote(b) || "''"}`], { encoding: "latin1" });
    assert.equal(out, b);
  }
});

test("the end of a prefix", () => {
  assert.equal(prefixEnd("app/"), "app0");
  assert.equal(prefixEnd("a\xff\xff"), "b");
  assert.equal(prefixEnd("\xff"), "\0");
  assert.equal(prefixEnd(""), "\0");
  assert.equal(toText("\xff"), undefined);
});

test("names that differ only in spaces look different", () => {
  const names = ["a b", "a b ", " a b", "a  b", "a\xc2\xa0b"];
  assert.deepEqual(names.map(show), ["a b", "a b\\x20", "\\x20a b", "a \\x20b", "a\\u00a0b"]);
  assert.deepEqual(names.map(show).map(typed), names);
});
