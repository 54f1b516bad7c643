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
    ["json", '\ufeff{\n"a": 1}', 1],
    ["json", '{\n"a": 1,\n"host": 10.0.0.1,\n"b": 2\n}', 3],
    ["json", '{\n"a": "x,\n"b": 2\n}', 2],
    ["json", '{\n"a": 1\n', 2],
    ["yaml", 'a: 1\nb: "open\nc: 2\nd: 3\n', 2],
    ["yaml", "a: 1\nb: 'open\n  c: 2\n  d: 3\n", 2],
    ["yaml", "a: 1\nb: x\x01\n", 2],
    ["yaml", "a: *b\nb: &b 1\n", 1],
    ["yaml", "a:\n  - {b: 1,\n     b: 2}\n", 3],
    ["toml", "a = 1\nd = 2023-02-30\n", 2],
    ["toml", "a = 1\nd = [2023-02-29T10:00:00Z]\n", 2],
    ["toml", '[a]\nb = "c"\nd = e\n', 3],
    ["toml", "a = 1\na = 2\n", 2],
    ["xml", "<a>\n  <b>\n</a>\n", 3],
    ["xml", "<a>\n  x & y\n</a>", 2],
  ]) {
    const problem = await check(text, format);
    assert.equal(problem?.line, line, text);
    assert.match(problem.message, /^.+$/, `the reason for ${text}`);
  }
});

test("what programs read is valid", async () => {
  for (const [format, text] of [
    // biome-ignore lint/suspicious/noTemplateCurlyInString: the YAML names a variable
    ["yaml", "base: &b {a: 1}\nc:\n  <<: *b\n  d: !Ref x\n---\n- ${HOME}\n"],
    ["yaml", ""],
    ["yaml", "\ufeff- a\n- b\n"],
    ["yaml", "1790000000000000001: a\n1790000000000000002: b\n"],
    ["yaml", 'a: "two\n  lines"\nb: {a: 1}\n'],
    ["toml", '\ufeffleap = 2024-02-29\ntext = "2023-02-30"\n'],
    ["toml", "big = 9223372036854775807\r\n[[a]]\r\nb = 1979-05-27\r\n"],
    ["xml", '<?xml version="1.0"?>\n<!DOCTYPE a [<!ENTITY b "c">]>\n<a x:y="1">&b;</a>\n'],
    ["ini", "[a\nb"],
  ])
    assert.equal(await check(text, format), undefined, text);
});

test("a large map and many aliases do not take time with the square of their size", async () => {
  const lines = (n) => `base: &b 1\n${Array.from({ length: n }, (_, i) => `key${i}: *b\n`).join("")}`;
  const work = async (n) => {
    const before = process.cpuUsage();
    assert.equal(await check(lines(n), "yaml"), undefined);
    return process.cpuUsage(before).user;
  };
  let inParts = 0;
  for (let i = 0; i < 20; i++) inParts += await work(1000);
  const atOnce = await work(20_000);
  assert.ok(atOnce < 5 * inParts, `${atOnce} µs at once, ${inParts} µs in parts`);
});

test("the page can draw while a large YAML is checked", async () => {
  await check("a: 1", "yaml"); // loads the parser
  let turns = 0;
  const timer = setInterval(() => turns++);
  const lines = Array.from({ length: 20_000 }, (_, i) => `key${i}: value\n`).join("");
  const problem = await check(`${lines}key7: again\n`, "yaml").finally(() => clearInterval(timer));
  assert.equal(problem.line, 20_001);
  assert.ok(turns > 1);
});
