import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { deflateRawSync } from "node:zlib";
import { load } from "./load.mjs";

const { crc32c, maxExpanded, unframe } = await load("value/expand.ts");
const { kubernetes, kubernetesJSON } = await load("value/kubernetes.ts");
const { detect } = await load("value/formats.ts");
const { inOrder, recordOf } = await load("past.ts");

const stored = (name) => readFileSync(new URL(`../../internal/undo/kube/testdata/${name}`, import.meta.url), "latin1");

function frame(algorithm, body) {
  const sum = Buffer.alloc(4);
  sum.writeUInt32LE(crc32c(`\0k8s${algorithm}${body}`));
  return `\0k8s${algorithm}${sum.toString("latin1")}${body}`;
}

function deflated(declared, size) {
  const length = String.fromCharCode(128 | (declared & 127), 128 | ((declared >> 7) & 127), declared >> 14);
  return frame("\x01", length + deflateRawSync(Buffer.alloc(size)).toString("latin1"));
}

test("CBOR and compressed values of Kubernetes", () => {
  assert.equal(unframe(stored("replicaset.deflated")), stored("replicaset"));
  assert.equal(kubernetes(stored("replicaset.deflated")).kind, "ReplicaSet");
  for (const value of [stored("widget.cbor"), stored("widget.cbor.deflated"), frame("\0", stored("widget"))]) {
    assert.equal(detect(value), "kubernetes");
    assert.deepEqual(JSON.parse(kubernetesJSON(value)), JSON.parse(stored("widget")));
  }
  assert.equal(
    kubernetesJSON("\xd9\xd9\xf7\x82\xd6\x41\xff\x1b\x7f\xff\xff\xff\xff\xff\xff\xff"),
    '["/w==",9223372036854775807]',
  );
});

test("damaged and oversized values stay bytes", () => {
  assert.equal(unframe(deflated(maxExpanded, maxExpanded)).length, maxExpanded);
  for (const value of [
    deflated(maxExpanded + 1, maxExpanded + 1),
    deflated(10, 20 << 20),
    `${stored("replicaset.deflated")}x`,
    "\0k8s",
    "\xd9\xd9\xf7\x9a\x7f\xff\xff\xff",
    `\xd9\xd9\xf7${"\x81".repeat(100_000)}\0`,
  ]) {
    assert.equal(detect(value), "hex");
  }
  for (const body of [stored("widget.cbor"), stored("widget.cbor.deflated").slice(9)]) {
    for (let i = 0; i < body.length; i++) {
      const changed = `${body.slice(0, i)}${String.fromCharCode(body.charCodeAt(i) ^ (1 << (i % 8)))}${body.slice(i + 1)}`;
      for (const algorithm of ["\0", "\x01"]) assert.match(detect(frame(algorithm, changed)), /hex|kubernetes/);
    }
  }
});

test("a record of the local history keeps its lease, and times keep their order", () => {
  assert.equal(recordOf(btoa(`\x0a\x01k\x30${"\xff".repeat(8)}\x7f`)).lease, "9223372036854775807");
  const times = inOrder([{ time: "16" }, {}, { time: "17" }, { time: "3" }]).map((v) => v.time);
  assert.deepEqual(times, ["16", undefined, "16", "3"]);
});
