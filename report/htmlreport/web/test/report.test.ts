import assert from "node:assert/strict";
import { test } from "node:test";
import axe from "axe-core";
import type { Page } from "playwright-core";
import { application, manifest, open, report, save, savedPicture, screenshot } from "./harness.ts";

const demos = {
  scope: { args: ["scope", "--demo"], verdict: /^27 proxies receive/, charts: 2 },
  suggest: { args: ["suggest", "--demo"], verdict: /^3 steps would cut/, charts: 4 },
  diff: { args: ["diff", "--demo", "--delete", "svc/shop/cart"], verdict: /^BREAKING/, charts: 2 },
  access: { args: ["access", "--demo=ambient"], verdict: /^\d+ services: 1 reachable from outside/, charts: 1 },
  lint: { args: ["lint", "--demo"], verdict: /^Found \d+ errors/, charts: 0 },
  simulate: {
    args: ["capacity", "simulate", "lose=2", "--demo", "--pods=4", "--connections=9000", "--runs=3"],
    verdict: /^WARNING: istiod revision default, lose=2: /,
    charts: 2,
  },
};

interface ScopeReport {
  mesh: { totals: { bytes: number } };
  proxies: unknown[];
  services: { host: string; namespace: string; total: number }[];
  costs: { largest: { why: string }[]; namespaces: { name: string }[] };
  remainder: { name: string; total: number }[];
}

const integer = (n: number) => Math.floor(n).toLocaleString("en-US");
const pageWidth = (page: Page) => page.evaluate(() => document.documentElement.scrollWidth);

for (const [name, { args, verdict, charts }] of Object.entries(demos)) {
  test(`${name} is self-contained and accessible`, async (t) => {
    const page = await open(t, report("html", args));
    assert.equal(await page.getByRole("img").count(), charts);
    await page.evaluate(axe.source);
    for (const colorScheme of ["light", "dark"] as const) {
      await page.emulateMedia({ colorScheme });
      await screenshot(page, `${name}-${colorScheme}`);
      await page.locator("details").evaluateAll((all) => all.map((details) => details.toggleAttribute("open", true)));
      const { violations } = await page.evaluate<axe.AxeResults>("axe.run({ resultTypes: ['violations'] })");
      assert.deepEqual(
        violations.map((v) => `${v.id}: ${v.nodes[0]?.html}`),
        [],
      );
    }
    await page.setViewportSize({ width: 400, height: 800 });
    assert.equal(await pageWidth(page), 400);
  });

  test(`${name} has its verdict and tables without JavaScript`, async (t) => {
    const page = await open(t, report("html", args), { javaScriptEnabled: false });
    assert.match(await page.locator("h1").innerText(), verdict);
    assert.ok((await page.locator("tbody tr:visible").count()) >= 2);
    assert.equal(await page.locator("svg").count(), 0);
  });
}

test("the largest resources and the namespaces equal the JSON report", async (t) => {
  const { costs }: ScopeReport = JSON.parse(report("json", demos.scope.args));
  const page = await open(t, report("html", demos.scope.args));
  const column = (header: string, n: number) => page.locator(`table:has(th:has-text("${header}")) td:nth-child(${n})`).allTextContents();
  const want = [costs.largest.slice(0, 5).map((r) => r.why), costs.namespaces.map((n) => n.name)];
  const got = [(await column("Why", 4)).slice(0, 5), await column("Causes", 1)].map((cells) => cells.map((text) => text.trim()));
  assert.deepEqual(got, want);
});

test("the search of the largest resources finds the smallest one", async (t) => {
  const { costs } = JSON.parse(report("json", demos.scope.args));
  const { kind, namespace, name } = costs.resources.at(-1).object;
  const page = await open(t, report("html", demos.scope.args));
  await page.getByLabel("Search Largest resources").fill(`${kind} ${namespace}/${name}`);
  assert.match(await page.locator('[aria-label="Largest resources"] tbody').innerText(), new RegExp(`${namespace}/${name}`));
});

test("the cards and the bars of the shares equal the JSON report", async (t) => {
  const args = [...demos.scope.args, "--traffic", "demo"];
  const { costs, mesh, usage } = JSON.parse(report("json", args));
  const page = await open(t, report("html", args));
  const bars = page.locator('[aria-label="Largest resources"] tr:nth-child(-n + 5) meter');
  assert.deepEqual(
    await bars.evaluateAll((list: HTMLMeterElement[]) => list.map((bar) => [bar.value, bar.max])),
    costs.largest.slice(0, 5).map((r: { total: number }) => [r.total, mesh.totals.bytes]),
  );
  const card = (label: string) => page.locator(`.stats div:has(dt:has-text("${label}")) dd`).innerText();
  assert.match(await card("Services in the average proxy"), new RegExp(`^${costs.meanServices} of ${mesh.services}\\s`));
  assert.match(await card("Unused services"), new RegExp(`^${usage.unusedServices}\\s`));
});

test("treemap areas and tooltips equal the JSON report", async (t) => {
  const json: ScopeReport = JSON.parse(report("json", demos.scope.args));
  const totals = new Map([
    ...json.services.map((s) => [s.host, s.total] as const),
    ...json.remainder.map((r) => [r.name, r.total] as const),
  ]);
  const page = await open(t, report("html", demos.scope.args));
  const tiles = await page
    .locator(".tiles rect")
    .evaluateAll((rects: SVGRectElement[]) =>
      rects.map((rect) => ({ lines: rect.textContent?.split("\n") ?? [], area: rect.width.baseVal.value * rect.height.baseVal.value })),
    );
  assert.equal(tiles.length, totals.size);
  const chartArea = tiles.reduce((sum, tile) => sum + tile.area, 0);
  for (const { lines, area } of tiles) {
    const want = totals.get(lines[0] ?? "") ?? 0;
    assert.equal(lines[2], `${integer(want)} bytes`);
    assert.ok(Math.abs(area / chartArea - want / json.mesh.totals.bytes) < 1e-5, lines[0]);
  }
});

test("matrix cells equal the JSON report of each namespace", async (t) => {
  const want = new Map<string, number>();
  for (const from of ["billing", "data", "edge", "shop"]) {
    const json: ScopeReport = JSON.parse(report("json", [...demos.scope.args, "-n", from]));
    for (const to of new Set(json.services.map((s) => s.namespace))) {
      const size = json.services.reduce((sum, s) => sum + (s.namespace === to ? s.total : 0), 0) / json.proxies.length;
      want.set(`${from} → ${to}\n${integer(size)} bytes per proxy`, size);
    }
  }
  const page = await open(t, report("html", demos.scope.args));
  const cells = await page
    .locator(".cells rect")
    .evaluateAll((rects) => rects.map((rect) => ({ title: rect.textContent ?? "", opacity: Number(rect.getAttribute("fill-opacity")) })));
  assert.deepEqual(cells.map((cell) => cell.title).sort(), [...want.keys()].sort());
  for (const { title, opacity } of cells) {
    assert.ok(Math.abs((opacity - 0.12) / 0.88 - (want.get(title) ?? 0) / Math.max(...want.values())) < 1e-3, title);
  }
});

test("before-and-after tooltips equal the JSON report", async (t) => {
  type Group = { namespace: string; workload: string; proxies: string[]; baseBytes: { total: number }; headBytes: { total: number } };
  const { groups }: { groups: Group[] } = JSON.parse(report("json", demos.diff.args));
  const want = groups.map(({ namespace, workload }) => {
    const pods = groups.filter((g) => g.namespace === namespace && g.workload === workload).flatMap((g) => g.proxies.map(() => g));
    const mean = (side: "baseBytes" | "headBytes") => integer(pods.reduce((sum, g) => sum + g[side].total, 0) / pods.length);
    return `${namespace}/${workload.split("/")[1]}\n${mean("baseBytes")} → ${mean("headBytes")} bytes per proxy`;
  });
  const page = await open(t, report("html", demos.diff.args));
  assert.deepEqual(new Set(await page.locator(".after title").allTextContents()), new Set(want));
  assert.deepEqual((await page.locator("h2").allInnerTexts()).slice(0, 2), ["Lost and gained access", "New failures"]);
});

test("timeline tooltips equal the JSON report", async (t) => {
  const curve: { seconds: number; hottest: number }[] = JSON.parse(report("json", demos.simulate.args)).istiods[0].curve;
  const page = await open(t, report("html", demos.simulate.args));
  assert.deepEqual(
    await page.locator(".series-0").first().locator("title").allTextContents(),
    curve.map((m) => `Busiest pod after ${m.seconds} s\n${integer(m.hottest)} connections`),
  );
});

test("a selected cell can be linked, and its explain command runs", async (t) => {
  const page = await open(t, report("html", demos.scope.args));
  await page.locator(".cells rect", { hasText: "shop → data" }).click();
  await page.waitForURL(/#from=shop&to=data$/);
  await page.reload();
  assert.match(await page.locator(".inspector").innerText(), /Sidecar shop\/cart.*kafka\.data/s);
  const command = (await page.locator(".inspector pre").innerText()).split(" ").slice(2);
  assert.equal(JSON.parse(report("json", [...command, "--demo"])).outcome.works, true);
  await page.getByLabel("Proxies in").selectOption("billing");
  await page.getByLabel("Services in").selectOption("billing");
  await page.getByText("invoice.billing.svc.cluster.local (exportTo: .)").waitFor();
});

test("suggest names its input and starts with the proposals", async (t) => {
  const page = await open(t, report("html", [...demos.suggest.args, "-n", "shop"]));
  assert.match(await page.locator("header").innerText(), /Input: demo shop\. Filter: -n shop\..*Risk:/s);
  const headings = await page.locator("h2").allInnerTexts();
  assert.deepEqual(headings.slice(0, 4), ["Changes by saving", "Saving and measured risk", "Proposed Sidecars", "Risks"]);
  assert.equal(await page.locator(".inspector h3").count(), 2);
});

test("suggest starts with the plan, whose bars are proportional to what is left", async (t) => {
  const { plan }: { plan: { now: { bytes: number }; steps: { left: { bytes: number } }[] } } = JSON.parse(
    report("json", demos.suggest.args),
  );
  const page = await open(t, report("html", demos.suggest.args));
  assert.deepEqual((await page.locator("h2").allInnerTexts()).slice(0, 2), ["Plan", "Next steps"]);
  const widths = await page.locator("#plan .left rect").evaluateAll((bars) => bars.map((bar) => Number(bar.getAttribute("width"))));
  assert.deepEqual(
    widths.map((width) => (width / (widths[0] ?? 1)).toFixed(3)),
    [plan.now, ...plan.steps.map((step) => step.left)].map((left) => (left.bytes / plan.now.bytes).toFixed(3)),
  );
});

test("the before-and-after picture has both matrices", async (t) => {
  const page = await open(t, report("html", demos.suggest.args), { viewport: { width: 1040, height: 800 } });
  const picture = await savedPicture(t, page, "before-after");
  assert.equal(await picture.locator(".cells").count(), 2);
  assert.deepEqual(await picture.locator(".cells title").allTextContents(), await page.locator(".cells title").allTextContents());
});

test("tables sort by value, not by text", async (t) => {
  const section = (await open(t, report("html", demos.scope.args))).locator("#size-by-service");
  await section.getByRole("button", { name: "Show all" }).click();
  await section.getByRole("button", { name: "Per proxy" }).click();
  const values = await section.locator("td:nth-child(4)").evaluateAll((cells) => cells.map((cell) => Number(cell.dataset.n)));
  assert.ok(values.length > 15);
  assert.deepEqual(
    values,
    values.toSorted((a, b) => b - a),
  );
});

test("unusual names stay text", async (t) => {
  const long = ["a".repeat(63), "b".repeat(63), "c".repeat(63), "d".repeat(61)].join(".");
  const names = ["</script><img src=x>", `"it's" &amp; <!--`, "결제서비스", "שירות-תשלום", long];
  // Kubernetes does not validate the name in an owner reference, which becomes the workload's name.
  const pods = names.map((name, i) => ({
    apiVersion: "v1",
    kind: "Pod",
    spec: { containers: [{ name: "app", image: "app" }] },
    metadata: {
      name: `pod-${i}`,
      namespace: "shop",
      ownerReferences: [{ apiVersion: "v1", kind: "App", name, uid: "1", controller: true }],
    },
  }));
  const entry = manifest("networking.istio.io/v1", "ServiceEntry", "shop", "long", {
    hosts: [long],
    ports: [{ name: "http", number: 80, protocol: "HTTP" }],
  });
  const file = save("names.json", application("other", "api") + entry + pods.map((pod) => JSON.stringify(pod)).join("\n"));
  for (const [command, selector] of [
    ["scope", "td"],
    ["suggest", ".after title"],
  ] as const) {
    const page = await open(t, report("html", [command, "-f", file, "--inject", "all"]), { viewport: { width: 400, height: 800 } });
    const text = (await page.locator(selector).allTextContents()).join("\n");
    for (const name of names) assert.ok(text.includes(`shop/${name}`), `${command}: ${name}`);
    assert.equal(await page.locator("img").count(), 0);
    assert.equal(await pageWidth(page), 400);
  }
});

test("5,000 services fit in 3 MB and 400 pixels", async (t) => {
  const mesh = Array.from({ length: 5000 }, (_, i) => application(`product-team-${i % 100}`, `backend-service-${i}`));
  const html = report("html", ["scope", "-f", save("large.json", mesh.join(""))]);
  t.diagnostic(`${Buffer.byteLength(html)} bytes`);
  assert.ok(Buffer.byteLength(html) < 3e6);
  const page = await open(t, html, { viewport: { width: 400, height: 800 } });
  assert.equal(await pageWidth(page), 400);
  assert.equal(await page.locator(".cells rect").count(), 60 * 60);
  await page.getByLabel("Services in").selectOption("(others)");
  await page.getByText("per proxy for 2,050 services").waitFor();
  await screenshot(page, "large-narrow");
  await page.getByLabel("Search Size by service").fill("service-4999.");
  assert.deepEqual(await page.locator("#size-by-service td:first-child").allInnerTexts(), [
    "backend-service-4999.product-team-99.svc.cluster.local",
  ]);
});
