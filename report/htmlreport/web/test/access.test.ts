import assert from "node:assert/strict";
import { dirname } from "node:path";
import { test } from "node:test";
import type { Locator, Page } from "playwright-core";
import { application, manifest, open, report, save, savedPicture, screenshot } from "./harness.ts";

const markup = "</script><img src=x>";

const policy = (namespace: string, name: string, spec: object) =>
  manifest("security.istio.io/v1", "AuthorizationPolicy", namespace, name, spec);

/** Returns a number of applications, spread over 50 namespaces. */
const applications = (n: number) => Array.from({ length: n }, (_, i) => application(`team-${i % 50}`, `app-${i}`)).join("");

// Istio validates neither the paths nor the principals of a policy. The principal becomes a client, because its namespace is missing.
// Envoy percent-encodes the markup in a request path, so a rule that allowed only this path would match no request.
const oddPolicy = policy("shop", "api", {
  rules: [
    {
      from: [{ source: { principals: [`cluster.local/ns/other/sa/${markup}`] } }],
      to: [{ operation: { methods: ["POST"], notPaths: [`/${markup}`] } }],
    },
  ],
});

async function assertInView(page: Page, locator: Locator): Promise<void> {
  const box = await locator.boundingBox();
  assert.ok(box && box.y >= 0 && box.y + box.height <= (page.viewportSize()?.height ?? 0), JSON.stringify(box));
}

test("the graph has every entry of the JSON report, and a click shows the path and the policies", async (t) => {
  const args = ["access", "--demo=ambient"];
  const { entries }: { entries: { service?: string; namespace: string; port: number }[] } = JSON.parse(report("json", args));
  const page = await open(t, report("html", args));
  const targets = await page.locator(".node.target title").allTextContents();
  for (const e of entries.filter((e) => e.service)) assert.ok(targets.includes(`${e.service}.${e.namespace}:${e.port}`));
  assert.deepEqual(await page.locator(".node.gateway title").allTextContents(), ["shop/public-istio"]);
  await page.locator(".node.target", { hasText: "payment.pay" }).click();
  const details = await page.locator(".inspector").innerText();
  assert.match(details, /Allowed: POST requests.*Policies: AuthorizationPolicy pay\/payment.*receives the request/s);
  await page.getByLabel("Show access").selectOption("From outside the cluster");
  await page.locator(".inspector li", { hasText: "gateway shop/public-istio: routes to web.shop" }).waitFor();
});

test("a large selection is a matrix whose cells count destinations", async (t) => {
  const file = save("matrix.json", applications(200) + policy("team-7", "deny", {}));
  const page = await open(t, report("html", ["access", "-f", file, "--inject", "all"]));
  assert.equal(await page.locator(".graph").count(), 0);
  assert.equal(await page.locator(".cells rect", { hasText: "→ team-7\n" }).count(), 0);
  const opacities = await page
    .locator(".cells rect")
    .evaluateAll((cells) => cells.map((cell) => Number(cell.getAttribute("fill-opacity"))));
  assert.ok(Math.min(...opacities) >= 0.5);
  await page.locator(".cells rect", { hasText: /^team-9 → team-8\s+4 destinations$/ }).click();
  await assertInView(page, page.locator(".inspector h3"));
  assert.match(await page.locator(".inspector").innerText(), /4 destinations reachable.*→ app-108\.team-8:80/s);
  await screenshot(page, "access-matrix");
});

for (const width of [1280, 400]) {
  test(`a clicked cell of a large scope matrix shows its details in view at ${width} pixels`, async (t) => {
    const html = report("html", ["scope", "-f", save("scope.json", applications(50)), "--inject", "all"]);
    const page = await open(t, html, { viewport: { width, height: 720 } });
    for (const cell of ["team-0 → team-1", "team-9 → team-9"]) {
      await page.locator(".cells rect", { hasText: new RegExp(`^${cell}\\s`) }).click();
      await assertInView(page, page.locator(".inspector h3"));
    }
    await screenshot(page, `scope-clicked-${width}`);
  });
}

test("a failure opens to show its path before and after", async (t) => {
  const page = await open(t, report("html", ["diff", "--demo", "--delete", "svc/shop/cart", "--fail-on", "lost"]));
  assert.match(await page.locator(".stats").innerText(), /^Hosts with new failures\s+2\s/);
  assert.match(await page.locator("#how-to-accept pre").innerText(), /--accept 'REASON'$/);
  const failure = page.locator("#new-failures article").first();
  await failure.getByText("Path, clients and requests").click();
  const [before, after] = await failure.locator(".path").allInnerTexts();
  assert.match(before ?? "", /gateway edge\/ingress: routes to cart\.shop.*workload shop\/cart-v\d: receives the request/s);
  assert.match(after ?? "", /gateway edge\/ingress: .*responds with 503 NC$/);
  await screenshot(page, "diff-failure");
});

test("one deny-all policy is one item that lists every host and client", async (t) => {
  const args = ["diff", "--base", save("base.json", applications(400)), "-f", save("deny.json", policy("istio-system", "deny", {}))];
  const page = await open(t, report("html", [...args, "--inject", "all", "--fail-on", "lost"]));
  assert.equal(await page.locator("#restricted-access article").count(), 1);
  assert.deepEqual((await page.locator("#restricted-access h4").allTextContents()).slice(2, 4), [
    "Destinations: 400",
    "Clients (lost): 400",
  ]);
  assert.equal(await page.getByRole("img").count(), 1); // sizes barely change
  assert.equal(await page.locator(".lost .cells rect", { hasText: /^team-.*\s8 destinations$/ }).count(), 50 * 50);
  await screenshot(page, "diff-400");
});

test("diff draws lost, narrowed and gained access, and saves it with its colors", async (t) => {
  const onlyGet = policy("team-2", "get", { rules: [{ to: [{ operation: { methods: ["GET"] } }] }] });
  const base = save("before.json", applications(4) + policy("team-0", "deny", {}));
  const head = save("after.json", applications(4) + policy("team-1", "deny", {}) + onlyGet);
  const page = await open(t, report("html", ["diff", base, head, "--inject", "all"]));
  await screenshot(page, "diff-access");
  const picture = await savedPicture(t, page, "diff-access");
  const targets = await picture.locator(".node.target title").allTextContents();
  assert.deepEqual(targets.sort(), ["+ app-0.team-0:80", "~ app-2.team-2:80", "− app-1.team-1:80"]);
  const colors = (p: Page) => p.locator(".edge .line").evaluateAll((lines) => lines.map((line) => getComputedStyle(line).stroke));
  assert.equal(new Set(await colors(page)).size, 3);
  assert.deepEqual(await colors(picture), await colors(page));
});

test("names with markup stay text", async (t) => {
  const base = save("odd.json", application("shop", "api"));
  const head = save("odd-head.json", application("shop", "api") + oddPolicy);
  const accepted = save(
    "accepted/a.yaml",
    JSON.stringify({
      apiVersion: "mesh-audit/v1alpha1",
      kind: "AcceptedChange",
      reason: markup,
      requests: [{ host: "api.shop.svc.cluster.local" }],
    }),
  );
  const many = save("odd-many.json", applications(80) + application("shop", "api") + oddPolicy);
  const diff = ["diff", base, head, "--fail-on", "lost"];
  for (const [args, selector] of [
    [["access", "-f", head], ".inspector"],
    [["access", "-f", many], "main"],
    [diff, ".rows"],
    [[...diff, "--accepted", dirname(accepted)], "#accepted-changes"],
  ] as const) {
    const page = await open(t, report("html", [...args, "--inject", "all"]), { viewport: { width: 400, height: 800 } });
    if (selector === ".inspector") await page.getByLabel("Show access").selectOption("To api.shop:80");
    const text = (await page.locator(selector).allTextContents()).join("\n");
    for (const expected of [`other/sa/${markup}`, `POST requests except /${markup}`]) {
      assert.ok(text.includes(expected), `${args.join(" ")}: ${text.slice(0, 500)}`);
    }
    assert.equal(await page.locator("img").count(), 0);
    assert.equal(await page.evaluate(() => document.documentElement.scrollWidth), 400);
  }
});

test("capacity simulate leads with the first line of its text", async (t) => {
  const args = ["capacity", "simulate", "lose=1", "--demo"];
  const page = await open(t, report("html", args));
  const [header, summary] = report("text", args).split("\n");
  assert.equal(header, "Mesh: demo shop");
  assert.equal(await page.locator("h1").innerText(), summary);
});
