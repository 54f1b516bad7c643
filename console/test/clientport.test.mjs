import assert from "node:assert/strict";
import { test } from "node:test";
import { load } from "./load.mjs";

const { clientPort } = await load("pages/clientport.ts");

test("a new member gets the client port that belongs to its peer port", () => {
  const old = { peer_urls: ["http://a:7001"], client_urls: ["http://a:4001"] };
  const portFor = (url) => clientPort({ peer_urls: [url] }, [{ peer_urls: [url] }, old]);
  assert.deepEqual(["http://b:7001", "http://a:7011", "https://[::1]:2380"].map(portFor), [4001, 7010, 2379]);
});

test("a new member on a shared machine gets no port of another member", () => {
  const old = { peer_urls: ["http://a:2380"], client_urls: ["http://a:2379"] };
  const fresh = { peer_urls: ["http://a:2381"] };
  assert.equal(clientPort(fresh, [old, fresh]), 2378);
});
