// Checks the first screen of a check that a patch repairs, and applies each kind of copy of that patch.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import type { Page } from "playwright-core";
import { application, open, report, repository, save, screenshot } from "./harness.ts";

const policy = `apiVersion: security.istio.io/v1
kind: AuthorizationPolicy
metadata: {name: payments, namespace: shop}
spec:
  # Größe: a copy must keep <this> & that
  selector: {matchLabels: {app: payments}}
  rules:
  - from: [{source: {principals: [cluster.local/ns/shop/sa/checkout]}}]
`;
const cart = (env: string) => `apiVersion: v1
kind: Pod
metadata: {name: cart, namespace: shop, labels: {app: cart}}
spec: {serviceAccountName: cart, containers: [{name: app, image: app, env: [${env}]}]}
`;
const check = ["diff", "--base", "HEAD"];

/** Returns a repository whose change adds a client that the policy of two environments denies. */
function forgottenClient(name: string, lineEnding: string): string {
  const root = repository(name, {
    ".mesh-audit.yaml": "environments: {prod: mesh, staging: mesh}\ninject: all\nfail-on: [lost, unreachable]\n",
    "mesh/payments.json": application("shop", "payments"),
    "mesh/policy.yaml": policy.replaceAll("\n", lineEnding),
    "mesh/cart.yaml": cart(""),
  });
  save(`${name}/mesh/cart.yaml`, cart("{name: URL, value: http://payments.shop}"));
  return root;
}

test("the first screen says what fails, why and what to do, once for all environments", async (t) => {
  const page = await open(t, report("html", check, forgottenClient("first-screen", "\n")), { viewport: { width: 1280, height: 720 } });
  await screenshot(page, "patch");
  assert.match(await page.locator("h1").innerText(), /^prod, staging: FAILED: .*payments\.shop.*shop\/cart.*403/);
  for (const label of ["Cause:", "Why:", "Next:"]) {
    const box = await page.locator("header p", { hasText: label }).boundingBox();
    assert.ok(box && box.y + box.height < 720, label);
  }
  assert.equal(await page.locator("pre", { hasText: "+++ b/" }).count(), 1);
  assert.doesNotMatch(await page.locator("header").innerText(), /Hosts with new failures/);
});

/** Returns what a program receives if the reader pastes. */
function pasted(page: Page): Promise<string> {
  return page.evaluate(() => navigator.clipboard.readText());
}

async function clickCopy(page: Page): Promise<string> {
  await page.locator(".patch").getByRole("button", { name: "Copy" }).click();
  await page.getByText("Copied").waitFor();
  return pasted(page);
}

const ways: Record<string, (page: Page) => Promise<string>> = {
  async "the download"(page) {
    const [download] = await Promise.all([page.waitForEvent("download"), page.getByRole("link", { name: "Download" }).click()]);
    assert.equal(download.suggestedFilename(), "repair.patch");
    return readFileSync(await download.path(), "utf8");
  },
  "the button": clickCopy,
  async "the button without the Clipboard API"(page) {
    await page.evaluate(() => Object.assign(navigator.clipboard, { writeText: undefined }));
    return clickCopy(page);
  },
  async "a selection with the mouse"(page) {
    const { first, last } = await page.locator(".patch pre").evaluate((pre) => {
      const range = document.createRange();
      range.selectNodeContents(pre);
      const lines = [...range.getClientRects()].filter((line) => line.width > 0);
      return { first: lines[0]?.toJSON(), last: lines.at(-1)?.toJSON() };
    });
    await page.mouse.move(first.left + 1, first.top + first.height / 2);
    await page.mouse.down();
    await page.mouse.move(last.right - 1, last.top + last.height / 2, { steps: 3 });
    await page.mouse.up();
    await page.keyboard.press("ControlOrMeta+c");
    return pasted(page);
  },
};

for (const [name, lineEnding] of Object.entries({ LF: "\n", CRLF: "\r\n" })) {
  const root = forgottenClient(name, lineEnding);
  const [html, patch] = [report("html", check, root), report("patch", check, root)];
  const assertApplies = (copy: string) => {
    assert.equal(copy, patch);
    execFileSync("git", ["-c", "core.autocrlf=false", "apply", "--check"], { cwd: root, input: copy, stdio: "pipe" });
  };
  for (const [way, copy] of Object.entries(ways)) {
    test(`git apply accepts ${way}, with ${name} files`, async (t) => {
      const page = await open(t, html, { permissions: ["clipboard-read", "clipboard-write"] });
      await page.evaluate(() => navigator.clipboard.writeText("nothing was copied"));
      assertApplies(await copy(page));
    });
  }
  test(`git apply accepts the download without JavaScript, with ${name} files`, async (t) => {
    assertApplies((await ways["the download"]?.(await open(t, html, { javaScriptEnabled: false }))) ?? "");
  });
}
