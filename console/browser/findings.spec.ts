// Every finding, as `status --check`, the console, the metrics and the manual show it.

import { readFileSync } from "node:fs";
import { expect } from "@playwright/test";
import type { Overview } from "../src/api/types";
import { logIn, test } from "./site";

interface Example {
  overview: Overview;
  metrics: string[];
  check: { exit: number; text: string };
}

const EXIT_CODES = { critical: 2, warning: 1, unknown: 3 };
// One example takes about two seconds on a busy machine.
const EXAMPLE_MS_MAX = 10_000;

test("all views show the same findings for every code of the manual", async ({ page, site }) => {
  const examples = await site.ask<Example[]>("finding_examples");
  test.setTimeout(test.info().timeout + examples.length * EXAMPLE_MS_MAX);
  let current: Overview | undefined;
  await page.route(/\/custos\/v1\/overview/, (route) => route.fulfill({ json: current }));
  await logIn(page, site, "hosts");
  const seen = new Set<string>();
  for (const { overview, metrics, check } of examples) {
    const found = overview.findings ?? [];
    const kinds = found.map(({ severity, code }) => `${severity} ${code}`);
    for (const kind of kinds) seen.add(kind);
    expect([...metrics].sort()).toEqual([...kinds].sort());

    expect(check.text.trimEnd().split("\n").slice(1)).toEqual(
      found.map(({ message, remedy }, i) => `${kinds[i]}: ${message}${remedy ? ` Run: ${remedy}` : ""}`),
    );
    const worst = Object.entries(EXIT_CODES).find(([level]) => found.some((one) => one.severity === level));
    expect(check.exit, check.text).toBe(worst?.[1] ?? 0);

    current = overview;
    await page.goto(`${site.url}/#/`);
    await page.reload();
    await expect(page.getByText(worst ? /needs? your attention/ : "Everything is all right")).toBeVisible();
    await expect(page.locator("[data-code] > span")).toHaveText(found.map(({ message }) => message));
  }
  const manual = readFileSync("../docs/reference/findings.md", "utf8");
  const listed = [...manual.matchAll(/^\| `([a-z-]+)` \| ([a-z]+)[^|]*\|[^|]+\| \S[^|]*\|$/gm)];
  expect(listed.map(([, code, severity]) => `${severity} ${code}`).sort()).toEqual([...seen].sort());
});
