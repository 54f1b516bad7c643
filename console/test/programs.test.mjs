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
    .join("\n");

test("each cause that has a translation is one that cairn writes", () => {
  const source = goSource("programs/{overview,roster,taskstate,rollout,service}", "cli/app/{queuecmd,supervise}");
  for (const words of causes.flatMap(([english]) => english.split("%"))) assert.ok(source.includes(words), words);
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
