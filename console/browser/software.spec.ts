// A foreign file, from the finding to its allowance.

import { expect } from "@playwright/test";
import { begin, finish, inspect, logIn, row, test } from "./site";

test("a foreign file is shown as text, and can be allowed", async ({ page, site }) => {
  await logIn(page, site, "software");
  await expect(page.getByText("The site trusts no software yet")).toBeVisible();

  const path = "/tmp/<img src=x>";
  await site.ask("load_foreign_file", "web-2", path);
  await page.goto(`${site.url}/#/`);
  await page.reload();
  await page.getByRole("link", { name: "See the files" }).click();
  await expect(row(page, path)).toContainText("It is in no known package.");
  await inspect(page, "software");

  const dialog = await begin(row(page, path), "Allow", { Reason: "ours" });
  await inspect(page, "software-allow");
  await finish(dialog, "Allow");
  await expect(page.getByText("1 had loaded only trusted software")).toBeVisible();
  expect(await site.ask("custos", "software", "rules")).toContain("ours");
});
