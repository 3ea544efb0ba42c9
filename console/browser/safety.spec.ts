// Other origins, outages, and the size of the page.

import { once } from "node:events";
import { readdirSync, readFileSync } from "node:fs";
import { createServer } from "node:https";
import type { AddressInfo } from "node:net";
import { gzipSync } from "node:zlib";
import { type Browser, expect } from "@playwright/test";
import { BINARIES, card, inspect, logIn, type Site, test } from "./site";

function withCertificate(browser: Browser, { url, folder }: Site) {
  return browser.newPage({
    clientCertificates: [
      { origin: url, certPath: `${folder}/admin/admin.crt`, keyPath: `${folder}/admin/admin.key` },
    ],
  });
}

test("the page has at most 250 KB compressed", () => {
  const folder = `${BINARIES}/../share/custos/console`;
  const files = ["index.html", ...readdirSync(`${folder}/assets`).map((name) => `assets/${name}`)];
  expect(
    files.reduce((sum, name) => sum + gzipSync(readFileSync(`${folder}/${name}`)).length, 0),
  ).toBeLessThan(250_000);
});

test("a page on another port can use neither the cookie nor the client certificate", async ({
  browser,
  site,
}) => {
  const [cert, key] = ["crt", "key"].map((kind) => readFileSync(`${site.folder}/kmip/server.${kind}`));
  const other = createServer({ cert, key }, (_, answer) => answer.end("another page"))
    .listen(0, "127.0.0.1")
    .unref();
  await once(other, "listening");
  const withCookie = await browser.newPage();
  await logIn(withCookie, site);
  for (const [id, page] of Object.entries({
    cookie: withCookie,
    certificate: await withCertificate(browser, site),
  })) {
    const addsUserFrom = async (origin: string) => {
      await page.goto(origin);
      const body = JSON.stringify({ name: `by-${id}`, password: site.password, roles: [] });
      await page.evaluate(
        ([url, body]) =>
          fetch(`${url}/api/custos/v1/users`, {
            method: "POST",
            mode: "no-cors",
            credentials: "include",
            body,
          }),
        [site.url, body],
      );
      return (await site.ask("custos", "user", "list")).includes(`by-${id}`);
    };
    expect(await addsUserFrom(`https://127.0.0.1:${(other.address() as AddressInfo).port}`), id).toBe(false);
    expect(await addsUserFrom(site.url), id).toBe(true);
    await page.close();
  }
  other.close();
});

test("the overview is live, also after a restart of the coordinator", async ({ browser, page, site }) => {
  await logIn(page, site, "tasks");
  const screen = await withCertificate(browser, site);
  await screen.goto(site.url);
  await expect(card(screen, "Hosts")).toContainText("0 quarantined");
  await site.ask("stop", "coordinator");
  await expect(screen.getByText("Reconnecting…")).toBeVisible();
  await expect(page.getByText("The server does not answer")).toBeVisible();
  await inspect(page, "outage");
  await site.ask("start_coordinator");
  await expect(screen.getByRole("alert")).toHaveCount(0);
  await site.ask("custos", "host", "quarantine", "web-2", "on");
  await expect(card(screen, "Hosts")).toContainText("1 quarantined");
  await site.ask("stop", "n3");
  await expect(screen.getByText("Server n3 is away")).toBeVisible();
  await screen.close();
  await expect(page.getByRole("alert")).toHaveText("Your session has ended. Log in to go on where you were.");
});
