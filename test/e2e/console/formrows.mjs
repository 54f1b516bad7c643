// The rows of forms.test.mjs: how a person gets to each form, what is typed, and what the member has afterwards.
import assert from "node:assert/strict";
import { json } from "node:stream/consumers";
import { base64, call, get, members, put, send } from "./browser.mjs";

export const auth = (path, body) => call(`v3/auth/${path}`, body);
export const v2 = async (method, path) => json(await send(`${members[0]}/v2/keys/${path}`, undefined, { method }));
export const limitOf = async (name) => (await call("cairn/v1/limits/list")).limits?.find((l) => (l.name ?? "") === base64(name));

export const press = (page, name) => page.getByRole("button", { name, exact: true }).last().click();
export async function choose(page, menu, action) {
  await press(page, menu);
  await press(page, action);
}

const valueIs = async (key, value) => assert.equal(String((await get(key)).value), value);

/**
 * A row of a form is a function of a word that makes its names unique. It returns:
 *
 *   at      the view
 *   before  prepares the store
 *   enter   opens the form
 *   fields  the label and the text of each field, or the choice of a select
 *   polls   what the view asks for again and again, beside the state of the cluster
 *   sends   the request that makes the change
 *   saved   compares with the member
 *   after   cleans up
 *   reads   is set if the form changes nothing, and stays
 *   counts  is set for a long operation: jobs.test.mjs judges its lost answer
 */
export const forms = {
  "sign-in": () => ({
    at: "keys",
    signedIn: false,
    fields: { User: "root", Password: "stone" },
    sends: "v3/auth/authenticate",
    saved: (page) => page.getByRole("button", { name: "root", exact: true }).waitFor(),
  }),
  "new-key": (id) => ({
    at: "keys?p=forms/",
    enter: (page) => press(page, "New key"),
    fields: { Key: `forms/new ${id}`, Value: "two  words ", "Time to live, in seconds": "900" },
    sends: "v3/kv/txn",
    async saved() {
      await valueIs(`forms/new ${id}`, "two  words ");
      const { lease } = await get(`forms/new ${id}`);
      assert.equal((await call("v3/lease/timetolive", { ID: lease })).grantedTTL, "900");
      await call("v3/lease/revoke", { ID: lease });
    },
  }),
  edit: (id) => ({
    at: `keys?k=forms/${id}`,
    before: () => put(`forms/${id}`, '{"port":80}'),
    enter: (page) => press(page, "Edit"),
    fields: { Value: '{ "port": 8080 }' },
    sends: "v3/kv/txn",
    async saved() {
      await valueIs(`forms/${id}`, '{ "port": 8080 }');
      assert.equal((await get(`forms/${id}`)).version, "2");
    },
  }),
  "new-v2-key": (id) => ({
    at: "keys?v=2",
    enter: (page) => press(page, "New key"),
    fields: { Key: `forms/new-${id}`, Value: "a&b=c +", "Time to live, in seconds": "900" },
    polls: "v2/keys/",
    sends: "v2/keys/forms/",
    async saved() {
      const { node } = await v2("GET", `forms/new-${id}`);
      assert.deepEqual([node.value, node.ttl > 0], ["a&b=c +", true]);
    },
    after: () => v2("DELETE", "forms?recursive=true"),
  }),
  "edit-v2-key": (id) => ({
    at: `keys?v=2&p=/forms/${id}`,
    before: () => v2("PUT", `forms/${id}?value=old:%201&ttl=900`),
    enter: (page) => press(page, "Edit"),
    fields: { Value: "new: 2" },
    polls: "v2/keys/",
    sends: "v2/keys/forms/",
    async saved() {
      const { node } = await v2("GET", `forms/${id}`);
      assert.deepEqual([node.value, node.ttl > 0], ["new: 2", true]);
    },
    after: () => v2("DELETE", "forms?recursive=true"),
  }),
  limit: (id) => ({
    at: "limits",
    before: () => put(`logs/${id}/a`, "1"),
    enter: (page) => press(page, "Set a limit"),
    fields: { Name: `logs/${id}/`, "Keys, for a prefix": "500", "Reads per second, on each member": "70" },
    polls: "limits/list",
    sends: "limits/set",
    async saved() {
      const { maxKeys, readsPerSecond, writesPerSecond } = await limitOf(`logs/${id}/`);
      assert.deepEqual([maxKeys, readsPerSecond, writesPerSecond], [500, 70, undefined]);
      assert.equal(await limitOf(""), undefined);
    },
    after: () => call("cairn/v1/limits/remove", { kind: "prefix", name: base64(`logs/${id}/`) }),
  }),
  "add-user": (id) => ({
    at: "access/users",
    enter: (page) => press(page, "Add a user"),
    fields: { User: `new-${id}`, Password: " pass word ", "Type it again": " pass word " },
    sends: "auth/user/add",
    saved: () => auth("authenticate", { name: `new-${id}`, password: " pass word " }),
    after: () => auth("user/delete", { name: `new-${id}` }),
  }),
  password: (id) => ({
    at: "access/users",
    before: () => auth("user/add", { name: id, password: "old" }),
    enter: (page) => choose(page, `Actions for ${id}`, "Change the password"),
    fields: { Password: "a new one", "Type it again": "a new one" },
    sends: "auth/user/changepw",
    saved: () => auth("authenticate", { name: id, password: "a new one" }),
    after: () => auth("user/delete", { name: id }),
  }),
  "give-role": (id) => ({
    at: "access/users",
    before: () => Promise.all([auth("user/add", { name: id, password: "x" }), ...["a", "b"].map((r) => auth("role/add", { name: r + id }))]),
    enter: (page) => choose(page, `Actions for ${id}`, "Give a role"),
    fields: { Role: { choice: `b${id}` } },
    sends: "auth/user/grant",
    saved: async () => assert.deepEqual((await auth("user/get", { name: id })).roles, [`b${id}`]),
    after: () => Promise.all([auth("user/delete", { name: id }), ...["a", "b"].map((r) => auth("role/delete", { role: r + id }))]),
  }),
  "add-role": (id) => ({
    at: "access/roles",
    enter: (page) => press(page, "Add a role"),
    fields: { Role: `new-${id}` },
    sends: "auth/role/add",
    saved: () => auth("role/get", { role: `new-${id}` }),
    after: () => auth("role/delete", { role: `new-${id}` }),
  }),
  allow: (id) => ({
    at: "access/roles",
    before: () => auth("role/add", { name: id }),
    enter: (page) => choose(page, `Actions for ${id}`, "Allow keys"),
    fields: { Permission: { choice: "WRITE" }, "Key, or prefix with a star: app/*": "config/*" },
    sends: "auth/role/grant",
    async saved() {
      const { perm } = await auth("role/get", { role: id });
      assert.deepEqual(perm, [{ permType: "WRITE", key: base64("config/"), range_end: base64("config0") }]);
    },
    after: () => auth("role/delete", { role: id }),
  }),
  subtree: (id) => ({
    at: `keys?p=forms/from-${id}/`,
    before: () => put(`forms/from-${id}/a`, "1"),
    enter: (page) => choose(page, "Actions for these keys", "Copy to another prefix"),
    fields: { "New prefix": `forms/to ${id}/` },
    sends: "v3/kv/txn",
    saved: () => valueIs(`forms/to ${id}/a`, "1"),
    counts: true,
  }),
  restore: (id) => ({
    at: `keys?k=forms/past-${id}&tab=history`,
    before: () => put(`forms/past-${id}`, "good").then(() => put(`forms/past-${id}`, "bad")),
    enter: (page) => press(page, "Restore"),
    fields: {},
    sends: "undo/apply",
    async saved() {
      await valueIs(`forms/past-${id}`, "good");
      assert.equal((await get(`forms/past-${id}`)).version, "3");
    },
  }),
  "undo-moment": () => ({
    at: "undo?p=forms/",
    fields: { "Or a time, or a revision": new Date().toLocaleString("sv-SE") },
    sends: "inspect/revision",
    saved: (page) => page.waitForURL(/rev=\d+/),
    reads: true,
  }),
  "add-member": (id) => {
    const [url] = process.env.SPARE.split(" ");
    const added = async () => (await call("v3/cluster/member/list")).members.filter((m) => m.peerURLs.includes(url));
    return {
      at: "overview",
      enter: (page) => page.getByRole("button", { name: "Add a member" }).press("Enter"),
      fields: { Name: id, "Peer URL: where the other members reach it": url },
      sends: "cluster/member/add",
      async saved(page) {
        await page.getByRole("heading", { name: `${id} joins the cluster` }).waitFor();
        assert.deepEqual((await added()).map((m) => m.isLearner), [true]);
      },
      after: async () => call("v3/cluster/member/remove", { ID: (await added())[0].ID }),
    };
  },
};

/** A row of a filter has the view, the text, and what the view shows when it has followed the text. */
export const filters = {
  "access-user": { at: "access?k=forms/seen", text: "onlooker", shows: "No role of this user allows it." },
  "access-key": { at: "access?user=onlooker", text: "forms/a b", shows: "role onlooker has read on forms/a b" },
  "audit-user": { at: "audit", text: "nobody at all", shows: /^Nothing found/ },
  "key-prefix": { at: "keys", text: "forms/no such", shows: "No key begins with forms/no such" },
  separator: { at: "keys?p=filters/", text: "::", shows: /^filters\/a::$/ },
  prefix: { at: "undo?p=nothing/", text: "filters/gone/", shows: "2 keys to bring back." },
  "undo-filter": { at: "undo?p=filters/gone/", text: "gone/two", shows: "The filter leaves out 1 key." },
};

export async function prepareFilters() {
  for (const key of ["a::1", "a::2", "gone/one", "gone/two"]) await put(`filters/${key}`, "x");
  await call("v3/kv/deleterange", { key: base64("filters/gone/"), range_end: base64("filters/gone0") });
  await auth("role/add", { name: "onlooker" });
  await auth("role/grant", { name: "onlooker", perm: { key: base64("forms/a b") } });
  await auth("user/add", { name: "onlooker", password: "x" });
  await auth("user/grant", { user: "onlooker", role: "onlooker" });
  return () => Promise.all([auth("user/delete", { name: "onlooker" }), auth("role/delete", { role: "onlooker" })]);
}
