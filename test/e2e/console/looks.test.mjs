// What people see first: the charts, the state of the members, and the keys. The store is empty at the begin.
import assert from "node:assert/strict";
import { after, afterEach, test } from "node:test";
import { base64, browser, call, fill, leader, members, noErrors, open, picture, put, send, until } from "./browser.mjs";

afterEach(noErrors);
after(() => browser.close());

const report = () => call("cairn/v1/inspect/cluster", { timelines: true });

// Each member gets another kind of request, which its chart must show later.
const began = Date.now() / 1000;
await put("compact_rev_key", "12");
await fill(30, (i) => [`/registry/${i > 0 ? "pods" : "nodes"}/${i}`, "value"]);
(await send(`${members[2]}/v2/keys/nothing`, undefined, { method: "DELETE" })).resume();
(await send(`${members[2]}/v2/keys/`, undefined, { method: "GET" })).resume();
await call("v3/kv/txn", { success: [{ request_range: { key: base64("any") } }] }, members[1]);

test("the tree opens where the keys are, and a key has the same size everywhere", async (t) => {
  t.after(() => call("v3/kv/deleterange", { key: base64("/"), range_end: base64("d") }));
  const page = await open("keys");
  await page.getByRole("treeitem", { name: "pods/ 29 keys", expanded: false }).waitFor();
  await page.getByRole("treeitem", { name: "nodes/ 1 key 22 B" }).click();
  await page.getByRole("treeitem", { name: "0 22 B" }).click();
  await page.getByText("22 B (name 17 B, value 5 B)").waitFor();
  await picture(page, "keys-slash");
  await page.getByRole("combobox", { name: "View" }).selectOption("list");
  await page.getByRole("option", { name: "/registry/nodes/0 22 B" }).waitFor();
});

test("only a severe finding has the colour of an alarm", async () => {
  for (const severe of [false, true]) {
    const answer = await report();
    answer.findings = [{ code: "slow-disk", severe, where: "m1", what: "syncs take 12 ms" }];
    const page = await open("limits");
    await page.route("**/inspect/cluster", (route) => route.fulfill({ json: answer }));
    await page.getByRole("link", { name: "Overview" }).click();
    await page.locator(".finding", { hasText: "syncs take 12 ms" }).waitFor();
    const alarms = page.locator(":is(h1 svg, .state, .mark):is(.warn, .bad), .finding b");
    assert.equal(await alarms.count(), severe ? 4 : 0);
    await picture(page, severe ? "severe" : "note");
  }
});

test("a whole hour: values at the pointer and by keyboard, a gap, marks, and a member without history", async () => {
  const answer = await report();
  const last = Math.floor(began / 10) * 10;
  answer.timelines = answer.members.slice(0, 2).map(({ id }, m) => {
    const steps = [...Array(360).keys()].filter((i) => m === 0 || i < 160 || i > 200);
    const wave = (top) => steps.map((i) => (top * (4 + m + Math.sin(i / 9 + m))) / 6);
    return {
      member: id, ends: steps.map((i) => String(last - 3590 + 10 * i)), writes: steps.map((i) => i * (m + 1)),
      reads: wave(120_000), write_p99: wave(0.012), read_p99: steps.map((i) => (i % 20 ? 0 : 0.0004)),
      sync_p99: wave(1.5), db_size: steps.map((i) => String(1e9 + (i % 120) * 3e6)),
    };
  });
  const values = { alarm: "NOSPACE" };
  answer.happenings = [[600, "alarm-ended", "ended"], [900, "alarm", "alarm NOSPACE"], [1800, "election", "m1 took over"]]
    .map(([ago, code, what]) => ({ time: String((last - ago) * 1000), code, what, values }));
  answer.findings = ["m1", "m2"].map((where) => ({ code: "disk-full", severe: true, where, what: "full", advice: `free ${where}` }));
  const page = await open("limits");
  await page.route("**/inspect/cluster", (route) => route.fulfill({ json: answer }));
  await page.getByRole("link", { name: "Overview" }).click();
  for (const text of ["Writes may fail.", "free m1", "free m2", "No history from m3."]) await page.getByText(text).waitFor();
  const chart = page.getByRole("figure", { name: "Write requests" });
  await chart.locator(".legend", { hasText: "m1 359 m2 718" }).waitFor();
  await chart.locator(".period.alarm").waitFor();
  await chart.locator(".u-over").hover(); // in the middle
  await chart.locator(".tip", { hasText: /m1 1(78|79|80) m2 –m1 took over/ }).waitFor();
  await picture(page, "hour");
  await page.mouse.move(0, 0);
  for (const key of ["End", "ArrowLeft"]) await chart.getByRole("slider").press(key);
  await chart.locator(".tip", { hasText: "m1 358 m2 716" }).waitFor();

  await page.setViewportSize({ width: 700, height: 1100 });
  await page.getByRole("combobox", { name: "Theme" }).selectOption("dark");
  await page.getByText("Scroll sideways").waitFor();
  await picture(page, "hour-tablet");
  await page.setViewportSize({ width: 360, height: 2400 });
  await page.getByText("Scroll sideways").waitFor({ state: "detached" });
  await picture(page, "hour-phone");
});

test("only users get the history", async () => {
  const answer = await send(`${members[0]}/cairn/v1/inspect/cluster`, { timelines: true }, { headers: {} });
  assert.match((await answer.toArray()).join(""), /user name is empty/);
});

test("a page that opens later shows requests, the leader and an alarm", async () => {
  const measures = ["reads", "writes", "read_p99", "write_p99", "sync_p99", "db_size"];
  const complete = (line) => measures.every((name) => line[name].some((v, i) => v > 0 && line.ends[i] > began - 1));
  await until(async () => (await report()).timelines?.filter(complete).length === 3, "all members have all figures");
  const old = await leader();
  const next = (await call("v3/cluster/member/list")).members.find((m) => m.name !== old);
  await call("v3/maintenance/transfer-leadership", { targetID: next.ID }, members[old[1] - 1]);
  await until(async () => (await leader()) === next.name, "m1 knows the new leader");
  const alarm = { memberID: (await call("v3/maintenance/status")).header.member_id, alarm: "NOSPACE" };
  await call("v3/maintenance/alarm", { action: "ACTIVATE", ...alarm });
  try {
    const page = await open("overview");
    await page.getByRole("heading", { name: "Writes do not work: the quota is used up." }).waitFor();
    await page.getByRole("row", { name: /^m1 .* Alarm/ }).waitFor();
    await page.getByRole("row", { name: new RegExp(`^${next.name} `) }).locator(".leader").waitFor();
    const chart = page.getByRole("figure", { name: "Database size" });
    await chart.locator(".legend", { hasText: /m1 \d.*B m2 \d.*B m3 \d.*B/ }).waitFor();
    for (const kind of ["election", "alarm"]) await chart.locator(`.period.${kind}`).first().waitFor();
    await picture(page, "alarm");
  } finally {
    await call("v3/maintenance/alarm", { action: "DEACTIVATE", ...alarm });
  }
});

test("periods of the charts, the use of the machine, failed requests and the last backup", async () => {
  await assert.rejects(call("v3/kv/range", { key: "YQ==", revision: "99999999999" }));
  const page = await open("overview");
  await page.locator(".backups", { hasText: /none known .* Archive: off/ }).waitFor();
  await (await send(`${members[1]}/v3/maintenance/snapshot`, {})).toArray();
  await page.locator(".backups time").waitFor();
  await page.getByRole("figure", { name: "CPU" }).locator(".legend", { hasText: /m1 [\d.]+ %/ }).waitFor();
  const asked = page.waitForResponse((r) => r.request().postData()?.includes('"day":true'));
  await page.getByRole("combobox", { name: "Period" }).selectOption("1 day");
  const { timelines } = await (await asked).json();
  assert.deepEqual(timelines.map((line) => line.ends.at(-1) % 300), [0, 0, 0]);
  await page.getByRole("figure", { name: "Memory" }).locator(".legend", { hasText: /m1 \d+ MB m2 \d+ MB/ }).waitFor();
  await until(async () => (await report()).timelines.some((line) => line.failed.some((n) => n > 0)), "a failure counts");
  await picture(page, "day");
});
