import assert from "node:assert/strict";
import { globSync, readFileSync } from "node:fs";
import { test } from "node:test";
import { load } from "./load.mjs";

const { causes, inChinese } = await load("programs/causes.ts");
const { join, rowsOf } = await load("programs/instances.ts");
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
    [...goSource(folder).matchAll(new RegExp(` ${type} = "(.+?)"`, "g"))].map((m) => m[1]);
  assert.deepEqual(Object.keys(en.states), values("programs/overview", "State"));
  assert.deepEqual(Object.keys(en.steps), values("programs/roster", "Step"));
  assert.deepEqual(Object.keys(en.because), values("api/programs", "Unknown"));
  assert.deepEqual(Object.keys(en.taskStates).sort(), values("programs/taskstate", "State").sort());
});

test("a cause within a cause is translated, and other words stay", () => {
  assert.equal(inChinese("the program has ended: exit status 3"), "程序已结束：退出码 3");
  assert.equal(inChinese("the program was not healthy after 5s: a: 100% $& b"), "程序在 5s 之后仍不健康：a: 100% $& b");
  assert.equal(inChinese("constructor"), "constructor");
});

test("an address has one row, and problems come first", () => {
  const listing = { key: btoa("web/n1"), addresses: ["grpc://a:1"] };
  const instances = [
    { address: "a:1", key: "web/n1", state: "healthy" },
    { address: "b:1", state: "ended" },
    { address: "c:1", state: "drained", mark: "web/c:1/drained" },
    { address: "d:1", state: "vanished", lost: true },
  ];
  const groups = [
    { name: btoa("api"), participants: [listing], count: "1500" },
    {
      name: btoa("web"),
      participants: [listing],
      count: "1",
      drained: [{ key: btoa("web/c:1/drained"), value: "c:1" }],
    },
  ];
  const report = { services: [{ name: "web", instances }], problems: [{ name: "web" }] };
  const addresses = (one, prefix) => rowsOf(one, prefix).rows.map((row) => row.address);

  const [web, api] = join(groups, report, "");
  assert.deepEqual(addresses(web, ""), ["d:1", "c:1", "a:1", "b:1"]);
  assert.equal(rowsOf(api, "").total, 1500);
  assert.equal(rowsOf(api, "").rows[0].instance, undefined, "a state that the view lacks is not made up");
  assert.deepEqual(addresses(join([], report, "web/d")[0], "web/d"), ["d:1"]);
  assert.deepEqual(join([], report, "webs"), []);
});
