import assert from "node:assert/strict";
import { test } from "node:test";
import { load } from "./load.mjs";

const en = { ...(await load("texts/en.ts")).en, programs: (await load("programs/en.ts")).en };
const zh = { ...(await load("texts/zh.ts")).zh, programs: (await load("programs/zh.ts")).zh };

/** sentences returns all sentences of a text, or of a function that makes one. */
function* sentences(text) {
  if (typeof text === "function") yield* sentences(text("2", "3", "4"));
  else if (typeof text === "string") yield* text.split(/[.:?!] /);
  else for (const part of Object.values(text)) yield* sentences(part);
}

test("an English sentence has at most 15 words", () => {
  for (const s of sentences(en)) assert.ok(s.split(/\s+/).length <= 15, s);
});

test("one of something is no plural", () => {
  for (const [name, text] of Object.entries(en)) {
    if (typeof text !== "function") continue;
    const one = /toLocaleString|\bs\(/.test(text.toString()) ? 1 : "1";
    assert.doesNotMatch(text(one, one, one), /\b1 (key|byte|change|revision|line|user|lease|watcher)s/, name);
  }
});

test("Chinese texts use Chinese punctuation", () => {
  for (const s of sentences(zh)) assert.doesNotMatch(s, /[\u4e00-\u9fff] ?[,.;:?!]|[,;:?!] ?[\u4e00-\u9fff]/, s);
});
