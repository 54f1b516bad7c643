import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { load } from "./load.mjs";

const { exportLines, readExport } = await load("pages/exportfile.ts");
const pairs = [
  { key: "YQ==", value: "AP8=" },
  { key: "Yg==", value: "" },
];
const [a, b] = pairs.map((p) => JSON.stringify(p));

test("an export is read as editors save it", () => {
  const windows = `\ufeff${a}\r\n${b}\r\n\r\n`;
  const utf16 = () => Buffer.from(windows, "utf16le");
  for (const file of [`${a}\n${b}`, `${a}\n \n${b}\n${a}\n`, windows, utf16(), utf16().swap16()]) {
    assert.deepEqual(readExport(Buffer.from(file)), pairs);
  }
});

test("a wrong line is named", () => {
  for (const line of ["null", "{", '{"key":""}', '{"key":"a b"}', '{"key":"YQ==","value":1}', '{"error":"x"}']) {
    assert.throws(() => readExport(Buffer.from(`${a}\r\n${line}`)), /Line 2 /);
  }
  assert.throws(() => readExport(Buffer.from("\n")), /not an export/);
});

test("dumps are read, but not a cut one or plain text", () => {
  const dump = (n) => readFileSync(new URL(`../../internal/cli/dump/testdata/dump${n}.jsonl`, import.meta.url));
  assert.deepEqual(readExport(dump(2)), readExport(dump(1)).toSpliced(3, 1), "without the lock");
  assert.throws(() => readExport(dump(2).subarray(0, dump(2).indexOf("\n"))), /last line/);
  assert.throws(() => readExport(Buffer.from('{"key":"/app/tls","value":"true"}')), /plain text/);
});

test("an export marks its ends, its encoding and its leases", () => {
  const lines = exportLines([
    { key: "YQ==", lease: "7" },
    { key: "Yg==", value: "true" },
  ]);
  assert.deepEqual(lines, [
    '{"key":"YQ==","value":"","lease":"7","base64":true,"dump_begin":2}\n',
    '{"key":"Yg==","value":"true","base64":true,"dump_end":true}\n',
  ]);
  assert.deepEqual(readExport(Buffer.from(lines.join(""))), [{ key: "Yg==", value: "true" }]);
});
