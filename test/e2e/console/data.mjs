// A small cluster at work: keys, versions, watchers, leases and a little load. Returns a function that ends it.
import { base64, call, fill, members, put, send } from "./browser.mjs";

const config = (timeout) =>
  `${JSON.stringify({ timeout, currency: "EUR", retries: 3, payment: { url: "https://pay.example/v2", tls: true }, regions: ["eu-west", "eu-north"] }, null, 2)}\n`;

export async function work() {
  const keys = [];
  for (let i = 0; i < 900; i++) keys.push([`registry/pods/${["default", "shop", "monitoring"][i % 7 % 3]}/web-${(i * 7919).toString(36)}`, 400 + (i % 90)]);
  for (let i = 0; i < 700; i++) keys.push([`registry/events/shop/web-${(i * 104729).toString(36)}`, 260]);
  for (let i = 0; i < 120; i++) keys.push([`registry/secrets/shop/token-${i}`, 700]);
  for (let i = 0; i < 60; i++) keys.push([`registry/configmaps/shop/site-${i}`, 1500]);
  for (const name of ["billing", "cart", "catalog", "mail", "search", "stock"]) keys.push([`app/${name}/config`, 300]);
  await fill(keys.length, (i) => [keys[i][0], "x".repeat(keys[i][1])]);
  for (const timeout of [10, 30, 45]) await put("app/checkout/config", config(timeout));
  await put("app/checkout/rules.yaml", "# who may order\nname: checkout\nreplicas: 3\ncountries: [de, fr, se]\n");
  (await send(`${members[0]}/v2/keys/shop/colour?value=green`, undefined, { method: "PUT" })).resume();

  for (const [name, TTL] of [["locks/build", 3600], ["services/web/1", 900], ["services/web/2", 900]]) {
    const { ID } = await call("v3/lease/grant", { TTL });
    await put(name, "10.0.0.5:8080", ID);
  }
  const { ID } = await call("v3/lease/grant", { TTL: 3600 });
  await put(`election/mailer/${ID}`, "node-1", ID);
  const endpoints = ["grpc://10.0.0.7:9000", "http://10.0.0.7:8000"];
  await put("microservices/order/n1", JSON.stringify({ id: "n1", version: "v2", metadata: { zone: "b" }, endpoints }), ID);
  await call("cairn/v1/limits/set", { kind: "prefix", name: base64("app/"), maxKeys: 20, writesPerSecond: 200 });
  await call("cairn/v1/limits/set", { kind: "prefix", name: base64("registry/events/"), maxBytes: 400_000 });
  await call("v3/auth/role/add", { name: "payments" });
  const perm = { permType: "READWRITE", key: base64("app/checkout/"), range_end: base64("app/checkout0") };
  await call("v3/auth/role/grant", { name: "payments", perm });

  const ended = new AbortController();
  for (const [i, key] of ["app/checkout/", "app/", "registry/pods/", "services/web/"].entries()) {
    const range = { key: base64(key), range_end: base64(key.replace(/\/$/, "0")) };
    const url = `${members[i % members.length]}/v3/watch`;
    (await send(url, { create_request: range }, { signal: ended.signal })).on("error", () => {}).resume();
  }
  // One round after the other: on a busy machine, calls must not pile up.
  const round = async (n) => {
    await put(`registry/events/shop/order-${n % 400}`, "e".repeat(200 + (n % 200)));
    if (n % 5 === 0) await put(`registry/pods/shop/web-${n % 40}`, "p".repeat(500));
    await call("v3/kv/range", { key: base64("app/checkout/config") });
  };
  const load = (async () => {
    for (let n = 1; !ended.signal.aborted; n++) {
      await round(n).catch(() => {});
      await new Promise((r) => setTimeout(r, 200));
    }
  })();
  return () => {
    ended.abort();
    return load;
  };
}
