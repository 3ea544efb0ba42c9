// A real Custos for the browser to look at (tests/system/console_site.py), and what people do in any page.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { createInterface } from "node:readline";
import { test as base, expect, type Locator, type Page } from "@playwright/test";
import axe from "axe-core";

export const BINARIES = process.env.CUSTOS_BINARIES ?? "../build/release/bin";

export interface Site {
  url: string;
  password: string;
  folder: string;
  keyServer: string;
  /** Calls a method of the site. */
  ask<T = string>(...words: (string | number | boolean)[]): Promise<T>;
}

export const test = base.extend<object, { site: Site }>({
  site: [
    // biome-ignore lint/correctness/noEmptyPattern: Playwright reads from it what a fixture needs
    async ({}, use) => {
      const child = spawn(
        "/usr/bin/python3",
        ["-W", "ignore", "../tests/system/console_site.py", "--binaries", BINARIES],
        { stdio: ["pipe", "pipe", "inherit"] },
      );
      const ended = once(child, "exit");
      const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
      const answer = async () => {
        const line = await lines.next();
        if (line.done) throw new Error("the site has ended");
        return JSON.parse(line.value);
      };
      const ask = (...words: unknown[]) => {
        child.stdin.write(`${JSON.stringify(words)}\n`);
        return answer();
      };
      await use({ ...(await answer()), ask });
      child.stdin.end();
      await ended;
    },
    { scope: "worker", timeout: 240_000 },
  ],
  // No test passes with an exception in the page, a breach of its policy, or a request to another origin.
  page: async ({ page, site }, use) => {
    const faults: string[] = [];
    page.on("pageerror", (error) => faults.push(error.message));
    page.on(
      "console",
      (line) => /Content Security Policy|Trusted(HTML|Script)/.test(line.text()) && faults.push(line.text()),
    );
    page.on("request", (request) => new URL(request.url()).origin !== site.url && faults.push(request.url()));
    await use(page);
    expect(faults).toEqual([]);
  },
});

export async function logIn(page: Page, site: Site, where = "", user = "operator", code = "") {
  await page.goto(`${site.url}/#/${where}`);
  await page.getByLabel("User", { exact: true }).fill(user);
  await page.getByLabel("Password").fill(site.password);
  if (code) await page.getByLabel("Code").fill(code);
  await page.keyboard.press("Enter");
  await expect(page.getByRole("navigation")).toBeVisible();
}

export const button = (within: Page | Locator, name: string) =>
  within.getByRole("button", { name, exact: true });
export const row = (page: Page, hasText: string) => page.getByRole("row").filter({ hasText });
export const card = (page: Page, name: string) => page.getByRole("region", { name, exact: true });

/** Opens the dialog of an action and fills it in: a text by its label, `true` for a box to check. */
export async function begin(
  within: Page | Locator,
  label: string,
  fields: Record<string, string | true> = {},
) {
  await button(within, label).click();
  const dialog = within.getByRole("dialog");
  for (const [name, value] of Object.entries(fields)) {
    const field = dialog.getByLabel(name, { exact: true }).and(dialog.locator("input, textarea"));
    await (value === true ? field.check() : field.fill(value));
  }
  return dialog;
}

/** Confirms the dialog, which must then close without a second question. */
export async function finish(dialog: Locator, label: string) {
  await button(dialog, label).click();
  await expect(dialog).toHaveText([]);
}

/** Submits the dialog, expects the guard's question, and agrees to it. */
export async function agree(dialog: Locator, label: string, question: string | RegExp) {
  await button(dialog, label).click();
  await expect(dialog.locator("[aria-live]")).toContainText(question);
  await finish(dialog, `Yes, ${label.replace(/^./, (first) => first.toLowerCase())}`);
}

/** Clicks a button or link that downloads a file, and returns where the file was saved. */
export async function download(page: Page, name: string) {
  const saving = page.waitForEvent("download");
  await button(page, name)
    .or(page.getByRole("link", { name, exact: true }))
    .click();
  const file = await saving;
  const path = test.info().outputPath(file.suggestedFilename());
  await file.saveAs(path);
  return path;
}

export async function act(within: Page | Locator, label: string, fields: Record<string, string | true> = {}) {
  await finish(await begin(within, label, fields), label);
}

/** Opens the menu in the row of a host or a person, and returns the row. */
export async function menuOf(page: Page, name: string) {
  const opener = button(page, `Actions for ${name}`);
  await opener.click();
  return page.getByRole("row").filter({ has: opener });
}

/** Holds a view to WCAG 2.2 AA, wide and light, then narrow and dark, and leaves a picture of each. */
export async function inspect(page: Page, name: string) {
  await expect(page.locator(".loading")).toHaveCount(0);
  if (!(await page.evaluate("!!window.axe"))) await page.evaluate(axe.source);
  for (const [width, colorScheme] of [
    [390, "dark"],
    [1280, "light"],
  ] as const) {
    await page.setViewportSize({ width, height: 800 });
    await page.emulateMedia({ colorScheme });
    await page.screenshot({
      path: `${test.info().project.outputDir}/${name}-${width}.png`,
      fullPage: true,
      caret: "initial",
    });
    const violations: axe.Result[] = await page.evaluate(
      "axe.run({ rules: { 'target-size': { enabled: true } } }).then((all) => all.violations)",
    );
    expect
      .soft(
        violations.flatMap((v) => v.nodes.map((n) => `${v.id}: ${n.html} ${n.failureSummary}`)),
        `${name} at ${width}`,
      )
      .toEqual([]);
    expect
      .soft(await page.evaluate(() => document.documentElement.scrollWidth), `${name} fits`)
      .toBeLessThanOrEqual(width);
  }
}
