import assert from "node:assert/strict";
import { globSync, readFileSync } from "node:fs";
import { test } from "node:test";
import { load } from "./load.mjs";

const { causes, inChinese } = await load("programs/causes.ts");
const { en } = await load("programs/en.ts");

const goSource = (...folders) =>
  globSync(folders.map((folder) => `${import.meta.dirname}/../../internal/${folder}/*.go`))
    .filter((path) => !path.endsWith("_test.go"))
    .map((path) => readFileSync(path, "utf8"))
    .join("\n")
    .replaceAll(/" ?\+\n\t+"/g, "");

test("each cause that has a translation is one that cairn writes", () => {
  const source = goSource("programs/*", "cli/app/{queuecmd,supervise,runcmd,secrets,render}", "wire/follow");
  // Go puts a message together from such parts.
  const parts = causes.flatMap(([english]) => english.split(/%|\. It |^the key % |1? more keys?$/));
  for (const words of parts) assert.ok(source.includes(words), words);
  for (const [english, chinese] of causes) assert.equal(chinese.split("%").length, english.split("%").length, english);
});

test("the causes of refused and of lost settings have no English left", () => {
  const lost = (facts) =>
    `the cluster ${facts}. It may be a restored, an emptied or a wrong one. Write the keys, or confirm that they are right as they are: A && B`;
  for (const cause of [
    'the keys "A/B.C" and "A/B/C" both give the variable B_C: rename or delete one',
    'the key "A/P" would set P, which chooses the code that a process runs: rename or delete the key, or pass it on with --allow P',
    'the key "A/B" has a zero byte, which no variable can hold: move it to another prefix, and use `cairn render`',
    'the program was not started: no key is below "A/": `cairn ls` shows the prefixes',
    'the settings are too large, because "A/" has 20000 keys, and the limit is 10000: name a longer prefix',
    lost('lacks "A", "B", "C" and 2 more keys, and shows no deletion'),
    lost('lacks "A", and shows no deletion. It has an older value of "B" and 1 more key. It has the deleted "C" again'),
  ]) {
    assert.doesNotMatch(inChinese(cause).replaceAll(/`.*?`|--allow/g, ""), /[a-z]/, cause);
  }
});

test("each state and step has a name", () => {
  const values = (folder, type) =>
    [...goSource(folder).matchAll(new RegExp(` ${type} += "(.+?)"`, "g"))].map((m) => m[1]);
  assert.deepEqual(Object.keys(en.states), values("programs/overview", "State"));
  assert.deepEqual(Object.keys(en.steps), values("programs/overview", "Step"));
  assert.deepEqual(Object.keys(en.reasons), values("programs/roster", "Reason"));
  assert.deepEqual(Object.keys(en.because), values("api/programs", "Unknown"));
  assert.deepEqual(Object.keys(en.taskStates).sort(), values("programs/taskstate", "State").sort());
});

test("a cause within a cause is translated, and other words stay", () => {
  assert.equal(inChinese("the program has ended: exit status 3"), "程序已结束：退出码 3");
  assert.equal(inChinese("the program was not healthy after 5s: a: 100% $& b"), "程序在 5s 之后仍不健康：a: 100% $& b");
  assert.equal(inChinese("constructor"), "constructor");
});
