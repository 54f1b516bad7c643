// Every page in both themes and both languages: it shows its data, people with a screen reader can use it, and it fits a phone.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { after, afterEach, test } from "node:test";
import { browser, noErrors, open, picture } from "./browser.mjs";
import { work } from "./data.mjs";

const end = await work();
afterEach(noErrors);
after(() => {
  end();
  return browser.close();
});

// The address of each view, and an element with a text that only the data of the cluster can give it.
const views = {
  overview: ["overview", "tr", /m3.*(Leader|Follower).*\d{4}-\d\d-\d\d/],
  keys: ["keys", ".list", /registry\/[12],\d{3} .*secrets\/120 /],
  value: ["keys?p=app/&k=app/checkout/config", ".value", /"timeout": 45/],
  history: ["keys?p=app/&k=app/checkout/config&tab=history", "tr", /root.*"timeout": 30, → "timeout": 45,/],
  list: ["keys?view=list", ".row", /app\/billing\/config3\d\d B/],
  undo: ["undo?p=app/checkout/config", "tr", /app\/checkout\/config.*"timeout": 45, → "timeout": \d+/],
  prefixes: ["prefixes", "tr", /registry\/events\/.*\d+ kB.*root/],
  watchers: ["live/watchers", "tr", /registry\/pods\/\*root127\.0\.0\.1:\d+m3/],
  leases: ["live/leases", "tr", /(min|h).*root.*locks\/build/],
  events: ["live/events", ".events tr", /registry\/events\/shop\/order-\d+/],
  services: ["services", "tr", /microservices\/order.*grpc:.*zone=b.*Kratos/],
  locks: ["locks", "tr", /election\/mailer.*node-1/],
  access: ["access?user=root&k=app/checkout/config", ".answer", /root/],
  users: ["access/users", "tr", /^root\s*root/],
  roles: ["access/roles", "tr", /payments.*app\/checkout\/\*/],
  limits: ["limits", "tr", /app\/.*200.*8.*20/],
  audit: ["audit", "tr", /rootPutput registry\/events\/shop\/order-\d+/],
  v2: ["keys?v=2&p=/shop", "tr", /colour.*green/],
};
const axe = readFileSync(new URL("../../../console/node_modules/axe-core/axe.min.js", import.meta.url), "utf8");

/** In the page: returns what is cut off, or too small to use. */
function cramped() {
  const all = (selector, bad) => [...document.querySelectorAll(selector)].filter(bad).map((e) => e.outerHTML.slice(0, 120));
  return [
    ...all(innerWidth < 600 ? "main, .scroll" : "main", (e) => e.scrollWidth > e.clientWidth + 1),
    ...all("main input:not(.short, [type=checkbox])", (e) => e.checkVisibility() && e.offsetWidth < 100),
    ...all("main", (e) => !(e.querySelector("h1")?.offsetHeight > 20)),
  ];
}

// Each pair of a theme, a language and a width is in one of these.
for (const [colorScheme, locale, width] of [
  ["light", "en-GB", 1440], ["dark", "zh-CN", 1440], ["dark", "en-GB", 360], ["light", "zh-CN", 360],
]) {
  test(`${colorScheme}, ${locale}, ${width} px`, async () => {
    const page = await open("", { colorScheme, locale, viewport: { width, height: width > 900 ? 860 : 740 } });
    await page.evaluate(`${axe}; 0`); // Playwright runs this outside of the page's security policy
    const wrong = [];
    for (const [name, [hash, element, hasText]] of Object.entries(views)) {
      await page.evaluate((hash) => (location.hash = `#/${hash}`), hash);
      await page.locator(element, { hasText }).first().waitFor().catch(async () => {
        wrong.push(`${name} does not show ${hasText}: ${(await page.locator("main").textContent()).slice(0, 600)}`);
      });
      if (name === "overview") await page.locator(".chart canvas").first().waitFor();
      if (name === "prefixes") await page.locator(".tile", { hasText: "registry/" }).first().waitFor();
      if (name === "events") await page.locator(".summary button").click(); // axe needs rows that stand still
      await picture(page, `${name}-${colorScheme}-${locale}-${width}`);
      const over = await page.evaluate(() => document.documentElement.scrollWidth - innerWidth);
      if (over > 0) wrong.push(`${name} is ${over} px too wide`);
      wrong.push(...(await page.evaluate(cramped)).map((what) => `${name}: ${what}`));
      // Later rows of a table are like the first ones, and would take most of the time.
      const found = await page.evaluate(async () =>
        (await axe.run({ exclude: ["tbody tr:nth-child(n+11)"] }, { resultTypes: ["violations"] })).violations);
      wrong.push(...found.map((v) => `${name}: ${v.id}: ${v.nodes[0].html} ${v.nodes[0].failureSummary}`));
    }
    assert.deepEqual(wrong, []);
  });
}
