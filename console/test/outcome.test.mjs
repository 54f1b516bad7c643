import assert from "node:assert/strict";
import { test } from "node:test";
import { load } from "./load.mjs";

const { CallError } = await load("api.ts");

test("only a lost answer may have been made", () => {
  for (const [message, code, fromMember, unanswered] of [
    ["etcdserver: unhealthy cluster", 14, true, false],
    ["etcdserver: no leader", 14, true, false],
    ["raft proposal dropped", 2, true, false],
    ["etcdserver: permission denied", 7, true, false],
    ["etcdserver: request timed out", 14, true, true],
    ["etcdserver: leader changed", 14, true, true],
    ["the member does not answer", 14, false, true],
    ["context deadline exceeded", 4, true, true],
    ["cairn: this write has taken effect, but its answer is not known any more: read the keys", 10, true, true],
  ]) {
    assert.equal(new CallError(message, code, fromMember).unanswered, unanswered, message);
  }
});
