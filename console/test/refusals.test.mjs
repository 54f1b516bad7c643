import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { load } from "./load.mjs";

const { inPlainWords, onceWell, report, t } = await load(
  "texts/refusals.ts",
  "pages/members.ts",
  "cluster.ts",
  "texts/texts.ts",
);

const errors = readFileSync(`${import.meta.dirname}/../../internal/wire/error.go`, "utf8");

test("the refusals of a member come with a next step", () => {
  for (const [name, message] of Object.entries({
    unhealthy: "etcdserver: unhealthy cluster",
    noLeader: "etcdserver: no leader",
    badPeerURL: "etcdserver: given member URLs are invalid",
    peerURLTaken: "etcdserver: Peer URLs already exists",
    tooLarge: "etcdserver: request is too large",
  })) {
    assert.ok(errors.includes(message), message);
    assert.equal(inPlainWords(new Error(message)), t.refusals[name]);
  }
});

test("a refusal is final while another member is down than the one that leaves", async ({ mock }) => {
  mock.method(globalThis, "setTimeout", (go) => go());
  const [up, down] = [{ id: "1" }, { id: "2", error: "no answer" }];
  report.value = { members: [up, down] };
  const refusesOnce = () => {
    let sent = 0;
    return async () => (sent++ ? "done" : Promise.reject(new Error("etcdserver: unhealthy cluster")));
  };
  await assert.rejects(onceWell(refusesOnce(), undefined, up), /unhealthy/);
  assert.equal(await onceWell(refusesOnce(), undefined, down), "done");
});
