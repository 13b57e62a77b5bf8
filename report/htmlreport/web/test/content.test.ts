// Checks that a page has what the text report has, and that a reader can get to it.
import assert from "node:assert/strict";
import { test } from "node:test";
import { application, manifest, open, report, save, screenshot } from "./harness.ts";

const deleteCart = ["diff", "--demo", "--delete", "svc/shop/cart", "--fail-on", "lost"];
const withTraffic = ["scope", "--demo", "--traffic", "demo"];
const oneLine = (text: string) => text.replace(/\s+/g, " ").trim();

test("diff has the text's proxy summary on its first screen", async (t) => {
  const page = await open(t, report("html", deleteCart), { viewport: { width: 1280, height: 720 } });
  const summary = /^Proxy configuration:.*?\n\n/ms.exec(report("text", deleteCart))?.[0] ?? "";
  assert.match(summary, /shop\/cart-v1/);
  assert.equal(oneLine((await page.locator(".digest b, .digest li").allTextContents()).join(" ")), oneLine(summary));
  const box = await page.locator(".digest").boundingBox();
  assert.ok(box && box.y + box.height < 720);
  await page.locator(".digest a").click();
  await page.waitForURL(/#proxy-configuration$/);
});

test("diff finds the changes of a workload that no cell names", async (t) => {
  const section = (await open(t, report("html", deleteCart))).locator("#proxy-configuration");
  const resources = () => section.locator("td:first-child").allInnerTexts();
  assert.doesNotMatch(await section.innerText(), /shop\/web-v1/);
  await section.getByRole("searchbox").fill("shop/web-v1");
  assert.ok((await resources()).includes("cluster outbound|8080||cart.shop.svc.cluster.local"));
  assert.ok(!(await resources()).some((name) => name.includes("inbound|")));
  assert.match(await section.innerText(), /Includes shop\/web-v1/);
  await section.getByRole("searchbox").fill("shop/cart-v1 inbound|");
  assert.ok((await resources()).includes("cluster inbound|8080||"));
});

test("the next command of scope equals that of the text", async (t) => {
  const file = save("two words.json", Array.from({ length: 60 }, (_, i) => application(`team-${i % 6}`, `app-${i}`)).join(""));
  for (const args of [withTraffic, ["scope", "-f", file, "--inject", "all"]]) {
    const command = /kubectl mesh-audit suggest.*/.exec(report("text", args))?.[0] ?? "";
    assert.match(command, /--demo --traffic demo$|two words\.json'/);
    const page = await open(t, report("html", args));
    assert.equal(await page.locator("header pre").innerText(), command);
  }
});

test("access lists every member of a group, and gives a workload the access of its groups", async (t) => {
  const namespaces = Array.from({ length: 9 }, (_, i) => `team-${i}`);
  const allow = (namespace: string, from: string[]) =>
    manifest("security.istio.io/v1", "AuthorizationPolicy", namespace, "allow", { rules: [{ from: [{ source: { namespaces: from } }] }] });
  const policies =
    allow("team-0", namespaces.slice(0, 7)) + allow("team-1", ["team-6"]) + allow("team-2", [...namespaces.slice(0, 6), "team-8"]);
  const file = save("groups.json", namespaces.map((namespace) => application(namespace, "app")).join("") + policies);
  const page = await open(t, report("html", ["access", "-f", file, "--inject", "all"]));
  const row = page.locator("tbody tr", { hasText: "app.team-0:80" });
  await row.getByText("List all 7").click();
  assert.match(await row.innerText(), /team-5\/app, team-6\/app/);

  const reached = async (workload: string) => {
    await page.getByLabel("Show access").selectOption(`From ${workload}`);
    const links = await page.locator(".inspector summary").allInnerTexts();
    return links.flatMap((link) => /→ app\.(team-\d)/.exec(link)?.[1] ?? []).sort();
  };
  const without = (...denied: string[]) => namespaces.filter((namespace) => !denied.includes(namespace));
  assert.deepEqual(await reached("team-6/app"), without("team-2"));
  assert.deepEqual(await reached("team-8/app"), without("team-0", "team-1")); // it has no node of its own
  await screenshot(page, "access-groups");
});

test("lint filters by severity, and advises where it has no fix", async (t) => {
  const idle = manifest("networking.istio.io/v1", "DestinationRule", "shop", "idle", { host: "nothing.shop.svc.cluster.local" });
  const entry = (name: string) =>
    manifest("networking.istio.io/v1", "ServiceEntry", "shop", name, {
      hosts: [`${name}.example`],
      resolution: "DNS",
      ports: [{ name: "db", number: 5432, protocol: "TCP" }],
    });
  const args = ["lint", "-f", save("lint.json", application("shop", "web") + entry("east") + entry("west") + idle), "--inject", "all"];
  const { findings }: { findings: { severity: string }[] } = JSON.parse(report("json", args));
  const page = await open(t, report("html", args));
  assert.match(await page.locator("article", { hasText: "[MA3002]" }).innerText(), /advice\s+Set distinct addresses/);
  await page.getByLabel("Severity").selectOption("error");
  const errors = findings.filter((f) => f.severity === "error").length;
  assert.ok(errors < findings.length);
  assert.equal(await page.locator("article").count(), errors);
});

test("the card for unused services leads to them, and print has every row", async (t) => {
  const { services }: { services: { host: string; unused?: boolean }[] } = JSON.parse(report("json", withTraffic));
  const page = await open(t, report("html", withTraffic));
  await page.locator(".stats a").click();
  const unused = services.filter((s) => s.unused).map((s) => s.host);
  assert.deepEqual(await page.locator(":target td:first-child").allInnerTexts(), unused);
  const rows = page.locator("#size-by-service tbody tr");
  assert.equal(await rows.count(), 15);
  await page.emulateMedia({ media: "print" });
  await rows.nth(services.length - 1).waitFor();
  await page.locator('[aria-label="Totals by kind"]').waitFor();
  await page.emulateMedia({ media: "screen" });
  await rows.nth(15).waitFor({ state: "detached" });
});

test("at 390 pixels, every cell is on the screen", async (t) => {
  for (const args of [withTraffic, deleteCart, ["access", "--demo"], ["suggest", "--demo"]]) {
    const page = await open(t, report("html", args), { viewport: { width: 390, height: 800 } });
    const right = await page.locator("td:visible").evaluateAll((cells) => cells.map((cell) => cell.getBoundingClientRect().right));
    assert.ok(right.length > 0 && Math.max(...right) <= 390, args[0]);
  }
});

test("running out of memory is a failure", async (t) => {
  const page = await open(t, report("html", ["capacity", "simulate", "lose=1", "--demo", "--connections=90000", "--runs=1"]));
  assert.match(await page.locator("h1.error").innerText(), /^OUT OF MEMORY: /);
  await screenshot(page, "out-of-memory");
});

test("the card counts the gained access of the map", async (t) => {
  const mesh = application("shop", "web") + application("shop", "cart");
  const route = (host: string) =>
    manifest("networking.istio.io/v1", "VirtualService", "shop", "cart", {
      hosts: ["cart"],
      http: [{ route: [{ destination: { host } }] }],
    });
  const sides = [save("broken.json", mesh + route("typo")), save("repaired.json", mesh + route("cart"))];
  const page = await open(t, report("html", ["diff", ...sides, "--inject", "all"]));
  assert.equal(await page.locator(".node.gained").count(), 1);
  assert.match(await page.locator(".stats").innerText(), /Hosts with gained access\s+1\s/);
});

test("search does not match across cells", async (t) => {
  const section = (await open(t, report("html", withTraffic))).locator("#size-by-workload");
  const [first, second] = await section.locator("td").allInnerTexts();
  await section.getByRole("searchbox").fill(`${first}${second?.slice(0, 2)}`);
  assert.equal(await section.locator("tbody tr").count(), 0);
  await section.getByRole("searchbox").fill(`${first} ${second}`);
  assert.ok((await section.locator("tbody tr").count()) > 0);
});

test("the manifests of suggest can be copied", async (t) => {
  const page = await open(t, report("html", ["suggest", "--demo"]), { permissions: ["clipboard-read", "clipboard-write"] });
  const section = page.locator("#proposed-sidecars");
  await section.getByText("Sidecar manifests").click();
  await section.getByRole("button", { name: "Copy" }).click();
  await section.getByText("Copied").waitFor();
  const copied = await page.evaluate(() => navigator.clipboard.readText());
  assert.match(copied, /kind: Sidecar/);
  assert.equal(copied, await section.locator("pre").textContent());
});

test("suggest finds every host that a Sidecar drops", async (t) => {
  const file = save("eight.json", Array.from({ length: 80 }, (_, i) => application(`team-${i % 8}`, `app-${i}`)).join(""));
  const page = await open(t, report("html", ["suggest", "-f", file, "--inject", "all"]));
  const table = page.locator("#risks details", { hasText: "All hosts that the Sidecars would stop importing" }).first();
  await table.locator("summary").first().click();
  await table.getByRole("searchbox").fill("team-7/default");
  assert.match(await table.locator("output").innerText(), / of 70$/); // the Services of the other seven namespaces
});

test("the search of the risks finds a host that is no row's example", async (t) => {
  const file = save("risks.json", Array.from({ length: 80 }, (_, i) => application(`team-${i % 16}`, `app-${i}`)).join(""));
  const page = await open(t, report("html", ["suggest", "-f", file, "--inject", "all"]));
  const count = page.locator("#risks output").first();
  assert.match(await count.innerText(), / of 16$/);
  await page.getByLabel("Search Risks").fill("app-79.team-15");
  assert.match(await count.innerText(), / of 15$/); // every other namespace drops it
});
