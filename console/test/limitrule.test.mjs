import assert from "node:assert/strict";
import { test } from "node:test";
import { load } from "./load.mjs";

const { changedRule, prefixOf } = await load("pages/limitrule.ts");
const target = { kind: "prefix", name: "YS8=" };
const sent = (...of) => JSON.parse(JSON.stringify(changedRule(...of)));

test("a form changes only the figures that were typed", () => {
  const rates = { writesPerSecond: 10, writeBurst: 50, readsPerSecond: 20, readBurst: 20 };
  const old = { ...target, ...rates, maxKeys: 5, keys: 3, bytes: 9 };
  const kept = { ...target, writesPerSecond: 10, writeBurst: 50, readsPerSecond: 20, maxKeys: 5 };
  assert.deepEqual(sent(target, old, { maxBytes: "1 kB" }), { ...kept, maxBytes: 1000 });
  const faster = { writesPerSecond: 30, readsPerSecond: 40 };
  assert.deepEqual(sent(target, old, { writesPerSecond: "30", readsPerSecond: "40" }), { ...kept, ...faster });
  assert.deepEqual(sent(target, old, { writesPerSecond: "", maxKeys: " " }), { ...target, readsPerSecond: 20 });
});

test("a user gets no quota from a field that the form has hidden", () => {
  const user = { kind: "user", name: "YQ==" };
  assert.deepEqual(sent(user, undefined, { maxKeys: "5", readsPerSecond: "1" }), { ...user, readsPerSecond: 1 });
});

test("a star at the end is no part of a prefix", () => {
  assert.deepEqual(["logs/*", "logs/", "a*b", "a\\x2a"].map(prefixOf), ["logs/", "logs/", "a*b", "a*"]);
});

test("a figure that is not understood, or is 0, saves nothing", () => {
  assert.throws(() => sent(target, undefined, { maxKeys: "5k" }), /"5k" is not understood/);
  assert.throws(() => sent(target, undefined, { writesPerSecond: "0" }), /at least 1/);
});
