import assert from "node:assert/strict";
import { test } from "node:test";
import { load } from "./load.mjs";

const { check } = await load("value/check.ts");

test("a broken value gets the line of its error", async () => {
  for (const [format, text, line] of [
    ["json", '{\n  "a": 1,\n  "b": tru\n}', 3],
    ["json", "", 1],
    ["yaml", "a: 1\nbad: [1,\n", 2],
    ["yaml", "a: 1\nb:\n\tc: 2\nd: 3\n", 3],
    ["yaml", "a: 1\r\nb: 2\r\na: 3\r\n", 3],
    ["yaml", "a: 1\n---\nb: *missing\nc: 1\n", 3],
    ["toml", '[a]\nb = "c"\nd = e\n', 3],
    ["toml", "a = 1\na = 2\n", 2],
    ["xml", "<a>\n  <b>\n</a>\n", 3],
    ["xml", "<a>\n  x & y\n</a>", 2],
  ]) {
    const problem = await check(text, format);
    assert.equal(problem?.line, line, text);
    assert.doesNotMatch(problem.message, /\n/);
  }
});

test("what programs read is valid", async () => {
  for (const [format, text] of [
    // biome-ignore lint/suspicious/noTemplateCurlyInString: it is a placeholder in the YAML
    ["yaml", "base: &b {a: 1}\nc:\n  <<: *b\n  d: !Ref x\n---\n- ${HOME}\n"],
    ["yaml", ""],
    ["toml", "big = 9223372036854775807\r\n[[a]]\r\nb = 1979-05-27\r\n"],
    ["xml", '<?xml version="1.0"?>\n<!DOCTYPE a [<!ENTITY b "c">]>\n<a x:y="1">&b;</a>\n'],
    ["ini", "[a\nb"],
  ])
    assert.equal(await check(text, format), undefined, text);
});
