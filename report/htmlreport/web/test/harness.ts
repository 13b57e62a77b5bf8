// Generates reports with the built plugin and opens them in Chromium.
import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, dirname, join } from "node:path";
import { after, type TestContext } from "node:test";
import { fileURLToPath, pathToFileURL } from "node:url";
import { type BrowserContextOptions, chromium, type Page } from "playwright-core";

const plugin = fileURLToPath(new URL("../../../../bin/kubectl-mesh_audit", import.meta.url));
const directory = mkdtempSync(join(tmpdir(), "mesh-audit-"));
const executablePath =
  process.env.CHROMIUM ??
  process.env.PATH?.split(delimiter)
    .map((dir) => join(dir, "chromium"))
    .find(existsSync);
assert.ok(executablePath, "put chromium on the PATH, or set CHROMIUM");
const browser = await chromium.launch({
  executablePath,
  args: ["--disable-gpu", "--disable-quic", "--host-resolver-rules=MAP * ~NOTFOUND"],
});

after(async () => {
  await browser.close();
  rmSync(directory, { recursive: true });
});

export function save(name: string, content: string): string {
  const file = join(directory, name);
  mkdirSync(dirname(file), { recursive: true });
  writeFileSync(file, content);
  return file;
}

/** Commits files to a new Git repository, and returns its path. */
export function repository(name: string, files: Record<string, string>): string {
  for (const [path, content] of Object.entries(files)) save(join(name, path), content);
  const root = join(directory, name);
  const settings = ["-c", "user.name=test", "-c", "user.email=test@example.com", "-c", "core.autocrlf=false"];
  for (const args of [
    ["init", "-q"],
    ["add", "-A"],
    ["commit", "-qm", "base"],
  ])
    execFileSync("git", [...settings, ...args], { cwd: root });
  return root;
}

export function report(format: string, args: string[], cwd?: string): string {
  const result = spawnSync(plugin, [...args, "-o", format], { cwd, encoding: "utf8", maxBuffer: 1 << 28 });
  assert.ok(result.stdout, `${args.join(" ")}: ${result.error ?? result.stderr}`);
  return result.stdout;
}

/** Opens a report. The test fails on any other request, and on any console message, which includes CSP violations. */
export async function open(t: TestContext, html: string, options: BrowserContextOptions = {}): Promise<Page> {
  const url = pathToFileURL(save("report.html", html)).href;
  const page = await browser.newPage(options);
  page.setDefaultTimeout(120_000);
  const requests = new Set<string>();
  const problems: string[] = [];
  page.on("request", (request) => requests.add(request.url()));
  page.on("console", (message) => problems.push(message.text()));
  page.on("pageerror", (error) => problems.push(error.message));
  t.after(async () => {
    await page.close();
    assert.deepEqual(problems, []);
    assert.deepEqual([...requests], [url]);
  });
  await page.goto(url);
  return page;
}

/** Saves a screenshot if SCREENSHOTS names a directory. */
export async function screenshot(page: Page, name: string): Promise<void> {
  if (process.env.SCREENSHOTS) await page.screenshot({ path: join(process.env.SCREENSHOTS, `${name}.png`), fullPage: true });
}

/** Saves a report's picture as SVG, in SCREENSHOTS if that is set, and opens the file. */
export async function savedPicture(t: TestContext, page: Page, name: string): Promise<Page> {
  const file = join(process.env.SCREENSHOTS ?? directory, `${name}.svg`);
  const [download] = await Promise.all([page.waitForEvent("download"), page.getByRole("button", { name: "Save as SVG" }).click()]);
  await download.saveAs(file);
  const picture = await browser.newPage();
  t.after(() => picture.close());
  await picture.goto(pathToFileURL(file).href);
  assert.equal(await picture.locator("parsererror, script, img").count(), 0);
  return picture;
}

export function manifest(apiVersion: string, kind: string, namespace: string, name: string, spec: object): string {
  return `${JSON.stringify({ apiVersion, kind, metadata: { namespace, name }, spec })}\n`;
}

/** Returns a Service with one pod. */
export function application(namespace: string, name: string): string {
  const labels = { app: name };
  const template = { metadata: { labels }, spec: { containers: [{ name: "app", image: "app" }] } };
  return (
    manifest("v1", "Service", namespace, name, { selector: labels, ports: [{ name: "http", port: 80 }] }) +
    manifest("apps/v1", "Deployment", namespace, name, { selector: { matchLabels: labels }, template })
  );
}
