import assert from "node:assert/strict";
import { test } from "node:test";
import { load } from "./load.mjs";

const { extend, newest, noHour, periods } = await load("pages/timelines.ts");
const { seconds, size, sizeTick, timeTick } = await load("format.ts");

function line(member, ...ends) {
  const all = (value) => ends.map(() => value);
  return {
    member,
    ends: ends.map(String),
    reads: all(0),
    writes: ends,
    read_p99: all(0),
    write_p99: all(1),
    sync_p99: all(1),
    db_size: all("7"),
  };
}

test("a member that fails keeps its points for an hour, but has no present value", () => {
  let hour = extend(noHour, [line("a", 1000, 1010), line("b", 1000)]);
  assert.deepEqual(newest(hour, "b"), {
    reads: 0,
    writes: 1000,
    read_p99: null,
    write_p99: 1,
    sync_p99: 1,
    db_size: 7,
    failed: null,
    cpu: null,
    memory: null,
  });
  hour = extend(hour, [line("a", 2000)]);
  assert.deepEqual([hour.times[0], hour.times.at(-1)], [990, 2000]);
  assert.equal(hour.members.get("b").size, 1);
  assert.equal(newest(hour, "b"), undefined);
  hour = extend(hour, [line("a", 4600)]);
  assert.deepEqual([...hour.members.keys()], ["a"]);
  assert.equal(hour.times.length, 361);
});

test("an election is a moment, and an alarm lasts until it ends", () => {
  const happenings = [
    [205, "election"],
    [190, "alarm", "A"],
    [170, "leader"],
    [150, "alarm-ended", "A"],
    [90, "alarm", "A"],
    [80, "election"],
  ].map(([s, code, alarm]) => ({ time: String(s * 1000), code, values: { alarm } }));
  assert.deepEqual(
    periods(happenings, ["A", "older"], [100, 200]).map((p) => `${p.kind} ${p.from} ${p.to}`),
    ["election 200 200", "alarm 190 200", "alarm 100 150", "alarm 100 200"],
  );
});

test("axes have exact numbers, and units are those of the command line", () => {
  assert.deepEqual([0, 250_000, 1_250_000, 12_500_000].map(sizeTick), ["0 B", "250 kB", "1.25 MB", "12.5 MB"]);
  assert.deepEqual([0.00025, 0.0125, 1.5].map(timeTick), ["0.25 ms", "12.5 ms", "1.5 s"]);
  assert.deepEqual([size(1500), seconds(0.00004)], ["1.5 kB", "0.04 ms"]);
});
