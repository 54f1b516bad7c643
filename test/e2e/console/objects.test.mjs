// Objects of Kubernetes on the pages Keys and Undo. test/e2e/kubernetes has a real control plane.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { after, afterEach, test } from "node:test";
import { base64, browser, call, confirm, editing, get, members, noErrors, open, picture, put } from "./browser.mjs";

afterEach(async () => {
  await noErrors();
  await call("v3/kv/deleterange", { key: base64("/registry/"), range_end: base64("/registry0") });
});
after(() => browser.close());

const sample = (name) => readFileSync(new URL(`../../../internal/undo/kube/testdata/${name}`, import.meta.url));
const remove = (key) => call("v3/kv/deleterange", { key: base64(`/registry/${key}`) });
const store = (key, kind, data, more) =>
  put(`/registry/${key}`, JSON.stringify({ apiVersion: "v1", kind, metadata: { name: key.split("/").at(-1), uid: key, ...more }, data }));

async function apply(page) {
  await editing(page);
  await page.getByRole("button", { name: "Apply" }).click();
  await confirm(page, "Apply");
}

test("a namespace gets the command that can pause the controllers", async () => {
  await store("namespaces/shop", "Namespace");
  const { header } = await store("configmaps/shop/a", "ConfigMap");
  await store("namespaces/shop", "Namespace", undefined, { deletionTimestamp: "2026-01-01T00:00:00Z" });
  await remove("configmaps/shop/a");
  await remove("namespaces/shop");
  const page = await open("undo?p=/registry/");
  await page.locator(".runs [aria-current]", { hasText: /Namespace deleted.*shop.*and 1 more object/ }).waitFor();
  await page.getByText(`cairn kube undo --endpoints ${members[0]} namespaces/shop --at rev:${header.revision}`).waitFor();
  await page.getByText("No key is ticked.").waitFor();
  await picture(page, "undo-namespace");
  await page.getByLabel("Tick all").check();
  await apply(page);
  await page.getByText("nothing was written").waitFor();
  assert.equal(await get("/registry/namespaces/shop"), undefined);
});

test("an overwrite has a diff, and the filter limits what is written", async () => {
  for (const pool of ["10", "100"]) {
    await store("configmaps/pay/settings", "ConfigMap", { pool });
    await store("secrets/pay/db", "Secret", { password: `hidden${pool}` });
  }
  for (let i = 0; i < 12; i++) await store("leases/kube-system/manager", "Lease", { i });
  const { mod_revision } = await get("/registry/configmaps/pay/settings");
  const page = await open(`undo?p=/registry/&id=${mod_revision}-${Number(mod_revision) + 1}`);
  for (const hasText of [/ConfigMap changed.*pay\/settings/, /Secret changed.*pay\/db/]) {
    await page.locator(".runs [aria-current]", { hasText }).waitFor();
  }
  await page.locator(".diff .added", { hasText: 'pool: "10"' }).waitFor();
  assert.doesNotMatch(await page.locator("main").textContent(), /Lease|hidden/);
  await picture(page, "undo-objects");
  await page.getByLabel("Filter").fill("configmap PAY");
  await page.getByText("The filter leaves out 1 key.").waitFor();
  await page.getByRole("button", { name: "Compare" }).click();
  await page.locator(".cm-merge-a", { hasText: 'pool: "100"' }).waitFor();
  await page.getByRole("button", { name: "Close" }).click();
  await apply(page);
  await page.getByText(/Undone: 1 of 1 key.*check the result with kubectl/).waitFor();
  assert.match((await get("/registry/configmaps/pay/settings")).value.toString(), /"10"/);
  assert.match((await get("/registry/secrets/pay/db")).value.toString(), /hidden100/);
});

test("the field takes the name of a Helm release, whose uninstall is one row", async () => {
  const record = "secrets/news/sh.helm.release.v1.blog.v1";
  const annotations = { "meta.helm.sh/release-name": "blog", "meta.helm.sh/release-namespace": "news" };
  await store("clusterroles/reader", "ClusterRole", undefined, { annotations });
  for (const status of ["deployed", "uninstalling"]) await store(record, "Secret", undefined, { labels: { status } });
  await remove("clusterroles/reader");
  await remove(record);
  const page = await open("undo?p=Secret%20news/blog");
  await page.locator(".runs [aria-current]", { hasText: /Helm uninstall.*news\/blog/ }).waitFor();
  await apply(page);
  await page.getByText("Undone: 2 of 2 keys").waitFor();
  assert.match((await get(`/registry/${record}`)).value.toString(), /deployed/);
});

test("the page Keys shows each encoding as YAML", async () => {
  const page = await open("keys");
  for (const [name, value, text] of [
    ["protobuf", sample("service"), "clusterIP:"],
    ["compressed", sample("replicaset.deflated"), "kind: ReplicaSet"],
    ["cbor", sample("widget.cbor"), "kind: Widget"],
    ["encrypted", sample("secret"), "encrypted by Kubernetes"],
    ["damaged", "k8s\0\x0a\x7f", "(damaged"],
    ["large", `k8s\0${"x".repeat(300_000)}`, "too large for the console"],
  ]) {
    await put(`/registry/samples/${name}`, value);
    await page.goto(page.url().replace(/#.*/, `#/keys?p=/registry/samples/&k=/registry/samples/${name}`));
    await page.locator(".panel", { hasText: text }).waitFor();
  }
});
