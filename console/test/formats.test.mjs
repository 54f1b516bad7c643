import assert from "node:assert/strict";
import { test } from "node:test";
import { load } from "./load.mjs";

const { colour, detect, formatOfChange, hexLines, tidy } = await load("value/formats.ts");
const { barHeight } = await load("parts/bar.ts");

test("a value is shown as what it is", () => {
  for (const [value, format] of [
    ['{"a": 1}', "json"],
    ["[1,2]", "json"],
    ["{not json}", "text"],
    ["name: web\nport: 80\n", "yaml"],
    ["# note\na: b", "yaml"],
    ['# note\n[server]\nhost = "a"\nports = [\n  80,\n]\n', "toml"],
    ["[server]\r\nhost = a\r\n", "ini"],
    ["port=80", "ini"],
    ['<?xml version="1.0"?>\n<a/>\n', "xml"],
    ["YQ==", "text"],
    ["YWI=", "text"],
    ["[note] a=b", "text"],
    ["hello world", "text"],
    ["12", "text"],
    ["time: at 10:00 it was\nnot yaml", "yaml"],
    ["\x00\x01", "hex"],
    ["\xff", "hex"],
    ["", "text"],
    ["k8s\0\n", "kubernetes"],
    ["\0k8s\x01", "kubernetes"],
    ["\xd9\xd9\xf7\xa1\x4aapiVersion", "kubernetes"],
    ["\xd9\xd9\xf7\x01", "hex"],
    ["k8s:enc:aescbc:v1:key1:\xff", "kubernetes"],
  ])
    assert.equal(detect(value), format, value);
});

test("the guess of a format does not depend on its validity", () => {
  for (const [value, format] of [
    ['{"host":10.0.0.1}', "json"],
    ["{host: 1}", "json"],
    ["{'a': 1}", "json"],
    ['\xef\xbb\xbf{"a": 1}', "json"],
    ['[{"a": 1},]', "json"],
    ["[1, 2", "json"],
    ["<a><b></b></a", "xml"],
    ['[server]\nhost = "a"\nname = b\n', "toml"],
    ["d = 2023-02-30", "toml"],
    ['- name: "a\n', "yaml"],
    ["[mysqld]\nport = 3306\nskip-name-resolve\n", "ini"],
    ['A="x y"\nB=z\n', "ini"],
    ["[::1]:80", "text"],
    ["[2027-01-05] started", "text"],
    ["[1] first", "text"],
    ["{{ name }}", "text"],
    ["<ann@example.com>", "text"],
  ])
    assert.equal(detect(value), format, value);
});

test("a new value is checked in the format of the old one, or else in its own", () => {
  assert.equal(formatOfChange("k", '{"a": 1}')("oops"), "json");
  assert.equal(formatOfChange("k", "")('{"a": '), "json");
  assert.equal(formatOfChange("k", '{"a": 1}', "text")('{"a": '), "text");
  assert.equal(formatOfChange("k.json", '{"a": 1}', "text")('{"a": '), "json");
  assert.equal(formatOfChange("k", "")("名称: [a"), "yaml");
});

test("the ending of a key names the format of a broken or an empty value", () => {
  assert.equal(detect("{not json}", "a/b.JSON"), "json");
  assert.equal(detect("", "app.yml"), "yaml");
  assert.equal(detect("\xff", "app.toml"), "hex");
});

test("JSON gets lines, and its numbers stay", () => {
  const text = '{"big":12345678901234567890,"a":[1.0,{"b":"x, {y}"}],"none":{ },"s":"\\"\\u0041"}';
  const lines = tidy(text);
  assert.ok(lines.includes("12345678901234567890") && lines.includes("1.0") && lines.includes('"\\"\\u0041"'));
  assert.deepEqual(JSON.parse(lines), JSON.parse(text));
  assert.equal(tidy('{"a":{},"b":[1]}'), '{\n  "a": {},\n  "b": [\n    1\n  ]\n}');
});

test("colours lose no character", () => {
  for (const [line, format] of [
    ['  "a\\"b": [true, -1.5e3, "x"],', "json"],
    ["  - name: web # x", "yaml"],
    ['  <a b="c"><!-- d --> "e" </a>', "xml"],
    ["[[a.b]] # c", "toml"],
    [" a = 1", "toml"],
    ["; a", "ini"],
    ["plain", "text"],
  ]) {
    assert.equal(
      colour(line, format)
        .map((p) => p.text)
        .join(""),
      line,
    );
  }
});

test("hex", () => {
  assert.deepEqual(hexLines("0123456789abcdef\xff"), [
    "000000  30 31 32 33 34 35 36 37  38 39 61 62 63 64 65 66  0123456789abcdef",
    "000010  ff                                                .",
  ]);
});

test("a long list scrolls to its last row", () => {
  assert.deepEqual(barHeight(1000, 600, 28), { height: 28_000, factor: 1 });
  const { height, factor } = barHeight(1_000_000, 600, 28);
  assert.ok(height <= 8_000_000);
  assert.ok(Math.abs((height - 600) * factor - (28_000_000 - 600)) < 1);
});

test("HTML is not checked as XML", () => {
  for (const text of ["<!DOCTYPE html>\n<p>Back soon<br>", '<div class="a">&nbsp;</div>', "<img src=x>"]) {
    assert.equal(detect(text), "text", text);
  }
  assert.equal(detect("<project><p></project>"), "xml");
  assert.equal(detect("<p>", "page.xml"), "xml");
});
