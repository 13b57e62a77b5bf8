// Checks the pages of failed checks: several environments, and a budget.
import assert from "node:assert/strict";
import { test } from "node:test";
import { application, manifest, open, report, repository, save, screenshot } from "./harness.ts";

const mesh = application("shop", "web") + application("shop", "cart") + application("data", "db");
const entries = (n: number) =>
  manifest("networking.istio.io/v1", "ServiceEntry", "shop", "partners", {
    hosts: Array.from({ length: n }, (_, i) => `partner-${i}.example`),
    exportTo: ["."],
    resolution: "DNS",
    ports: [{ name: "tls", number: 443, protocol: "TLS" }],
  });

/** Returns a repository whose change exceeds the budget in prod, and replaces the mesh of staging. */
function twoRedEnvironments(name: string, staging: string): string {
  const root = repository(name, {
    ".mesh-audit.yaml": "environments: {prod: prod, staging: staging}\ninject: all\nfail-on: [lost, size>40kB]\n",
    "prod/mesh.json": mesh + entries(1),
    "staging/mesh.json": mesh,
  });
  save(`${name}/prod/mesh.json`, mesh + entries(40));
  save(`${name}/staging/mesh.json`, staging);
  return root;
}

test("each red environment has its own next step, cards and link to its changes", async (t) => {
  const root = twoRedEnvironments("red", application("shop", "web") + application("data", "db"));
  const page = await open(t, report("html", ["diff", "--base", "HEAD"], root));
  await screenshot(page, "two-red-environments");
  assert.match(await page.title(), /^mesh-audit diff: (prod: FAILED, staging: BREAKING|staging: BREAKING, prod: FAILED)$/);
  const blocks = (await page.locator("header").innerText()).split(/^(?=(?:prod|staging): (?:BREAKING|FAILED|\d|Of))/m);
  const block = (start: RegExp) => blocks.find((text) => start.test(text)) ?? "";
  assert.match(block(/^prod: FAILED/), /size>40kB.*Next: /s);
  assert.match(block(/^staging: BREAKING/), /Next: .*Service shop\/cart/s);
  assert.doesNotMatch(block(/^prod: FAILED/), /Service shop\/cart/);
  assert.match(block(/^staging: (\d|Of)/), /Hosts with new failures\s+1\s/);
  assert.doesNotMatch(block(/^prod: \d/), /Hosts with new failures/);
  const links = await page.locator(".digest a").evaluateAll((anchors) => anchors.map((a) => a.getAttribute("href")));
  assert.deepEqual(links.sort(), ["#prod-proxy-configuration", "#staging-proxy-configuration"]);
  for (const link of links) assert.equal(await page.locator(`section${link}`).count(), 1);
});

test("environments that exceed the budget for different reasons have their own headlines and causes", async (t) => {
  const root = twoRedEnvironments("budgets", mesh + entries(60).replace('"partners"', '"vendors"'));
  const page = await open(t, report("html", ["diff", "--base", "HEAD"], root));
  assert.match(await page.title(), /prod: FAILED/);
  assert.match(await page.title(), /staging: FAILED/);
  const blocks = (await page.locator("header").innerText()).split(/^(?=(?:prod|staging): FAILED)/m).slice(1);
  const causes = blocks.map((block) => [block.split(":")[0], /ServiceEntry shop\/(\w+)/.exec(block)?.[1]]);
  assert.deepEqual(causes.sort(), [
    ["prod", "partners"],
    ["staging", "vendors"],
  ]);
});

test("a failed budget draws the limit, and marks the workloads above it", async (t) => {
  // Only the sidecars in shop receive the new hosts. The one in data grows by a Service, and stays below the limit.
  const sides = [save("small.json", mesh + entries(1)), save("large.json", mesh + entries(40) + application("data", "cache"))];
  const page = await open(t, report("html", ["diff", ...sides, "--inject", "all", "--fail-on", "size>40kB"]));
  await screenshot(page, "budget");
  const section = page.locator("#configuration-size");
  assert.match((await section.locator("svg .limit text").textContent()) ?? "", /40\.0 kB/);
  const marked = await section.locator("svg .above title").allTextContents();
  assert.deepEqual(marked.map((title) => title.split("\n")[0]).sort(), ["shop/cart", "shop/web"]);
  await section.locator("summary").click();
  assert.deepEqual((await section.locator("tr", { hasText: "above the limit" }).locator("td:first-child").allInnerTexts()).sort(), [
    "shop/cart",
    "shop/web",
  ]);
  assert.equal(await section.locator("tbody tr", { hasText: "data/db" }).count(), 1);
});

test("a finding for two environments keeps the figures of each, and the budget that only one exceeds", async (t) => {
  const settings = "environments: {prod: base, staging: {filename: [base, staging]}}\ninject: all\nfail-on: [lost, size>40kB]\n";
  const root = repository("shared", { ".mesh-audit.yaml": settings, "base/mesh.json": mesh, "staging/hosts.json": entries(1) });
  save("shared/base/mesh.json", application("shop", "web") + application("data", "db"));
  save("shared/staging/hosts.json", entries(40));
  const header = await (await open(t, report("html", ["diff", "--base", "HEAD"], root))).locator("header").innerText();
  assert.match(header, /^(prod, staging|staging, prod): BREAKING: requests to cart\.shop/m);
  assert.match(header, /^staging: FAILED: .*size>40kB/m);
  for (const name of ["prod", "staging"]) {
    const sizes = /^Proxy configuration: .*$/m.exec(report("text", ["diff", "--base", "HEAD", "--environment", name], root))?.[0];
    assert.ok(sizes && header.includes(`${name}: ${sizes}`), `${name} lacks ${sizes}`);
  }
});

test("a new Service affects the proxies whose changes the page attributes to it", async (t) => {
  const subsets = manifest("networking.istio.io/v1", "DestinationRule", "data", "cache", { host: "cache", subsets: [{ name: "all" }] });
  const sides = [save("without-cache.json", mesh), save("with-cache.json", mesh + application("data", "cache") + subsets)];
  const page = await open(t, report("html", ["diff", ...sides, "--inject", "all", "--fail-on", "lost"]));
  // Each of the three workloads has one pod, and no Sidecar.
  assert.equal(
    await page
      .locator("#changed-resources tr", { hasText: /^Service data\/cache/ })
      .locator("td")
      .last()
      .innerText(),
    "3",
  );
});

test("a new public route is the heading of a passing page", async (t) => {
  const published = mesh.replace('"selector":{"app":"web"}', '"type":"LoadBalancer","selector":{"app":"web"}');
  const sides = [save("private.json", mesh), save("public.json", published)];
  const page = await open(t, report("html", ["diff", ...sides, "--inject", "all", "--fail-on", "lost"]));
  await screenshot(page, "public-route");
  assert.match(await page.title(), /WARNING: .*shop\/web.* outside the cluster/);
  assert.match(await page.locator("h1.warning").innerText(), /shop\/web.* outside the cluster/);
});

test("each environment's memory has its own sentence", async (t) => {
  const root = twoRedEnvironments("memory", mesh + entries(60));
  const page = await open(t, report("html", ["diff", "--base", "HEAD", "--fail-on", "memory>1%"], root));
  const header = await page.locator("header").innerText();
  assert.match(header, /prod\b.*proxy memory grows by more than --fail-on memory>1% allows \([^\n]+\)\./);
  assert.doesNotMatch(header, /\) in (prod|staging)|and +\(/);
});

test("no table cuts off its causes at 1,280 pixels", async (t) => {
  const long = "a-service-whose-name-has-nearly-all-of-the-63-allowed-letters";
  const sides = [save("short.json", mesh), save(`${long}/${long}.json`, mesh + application(long, long))];
  const viewport = { width: 1280, height: 800 };
  const page = await open(t, report("html", ["diff", ...sides, "--inject", "all", "--fail-on", "lost"]), { viewport });
  await screenshot(page, "long-names");
  const hidden = await page.locator(".table").evaluateAll((tables) => tables.map((table) => table.scrollWidth - table.clientWidth));
  assert.ok(hidden.length > 0);
  assert.equal(Math.max(...hidden), 0);
});
