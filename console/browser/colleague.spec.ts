// A colleague who has only the browser of a phone.

import { type Browser, expect, type Page } from "@playwright/test";
import jsQR from "jsqr";
import { startProvider } from "./identity-provider";
import { act, begin, button, card, finish, inspect, logIn, row, type Site, test } from "./site";

// An option of the worker gives this file a site of its own, because it changes what web-2 has booted.
test.use({ headless: true });

const PHONE = { width: 390, height: 800 };
const newPhone = (browser: Browser) => browser.newPage({ viewport: PHONE, isMobile: true, hasTouch: true });

/** Returns the secret that a camera would read from the QR code on the screen. */
async function scan(page: Page) {
  const picture = await page.getByRole("img", { name: "QR code" }).screenshot();
  const { pixels, width, height } = await page.evaluate(
    async (file) => {
      const image = await createImageBitmap(new Blob([new Uint8Array(file)]));
      const { width, height } = image;
      const canvas = new OffscreenCanvas(width, height).getContext("2d");
      canvas?.drawImage(image, 0, 0);
      return { pixels: [...(canvas?.getImageData(0, 0, width, height).data ?? [])], width, height };
    },
    [...picture],
  );
  const link = jsQR(new Uint8ClampedArray(pixels), width, height)?.data ?? "";
  await expect(page.getByRole("link", { name: "open it" })).toHaveAttribute("href", link);
  return new URL(link).searchParams.get("secret") ?? "";
}

async function open(phone: Page, name: string | RegExp) {
  await button(phone, "Menu").tap();
  await phone.getByRole("banner").getByRole("link", { name }).tap();
}

async function approveOnPhone(phone: Page, site: Site, kernel: string) {
  await site.ask("reboot_into_refusal", "web-2", kernel);
  await open(phone, "Hosts");
  await act(phone.getByRole("listitem").filter({ hasText: kernel }), "Approve 1 host");
  await expect(row(phone, "web-2")).toContainText("attested");
}

async function signIn(phone: Page, site: Site, name: string) {
  await phone.goto(`${site.url}/#/account`);
  await button(phone, "Sign in with Example").tap();
  await phone.locator("[name=login]").fill(name);
  await phone.locator("[name=password]").fill("any");
  await button(phone, "Sign-in").tap();
  await button(phone, "Continue").tap();
}

test("from an invitation to an approved boot, with a password", async ({ browser, page, site }) => {
  await logIn(page, site, "users");
  const invitation = await begin(page, "Invite", { Name: "ann" });
  await expect(invitation.getByLabel("Role").getByRole("option")).toHaveCount(3);
  await invitation.getByLabel("Role").selectOption("operator");
  await finish(invitation, "Invite");
  const link = await page.locator(".command code").first().innerText();
  await page.goto(link);
  await expect(page.getByText("Your name is ann, and your role is operator")).toBeVisible();
  await inspect(page, "invitation");

  const phone = await newPhone(browser);
  await phone.goto(`${link}.`);
  await phone.getByLabel("Password").fill(`${site.password} `);
  await expect(phone.getByText("ends with a space")).toBeVisible();
  for (const field of ["Password", "Repeat it"]) await phone.getByLabel(field).fill(site.password);
  const secret = await scan(phone);
  const code = phone.getByRole("textbox", { name: "Code" });
  await code.fill(await site.ask("code", secret, 9));
  await button(phone, "Accept the invitation").tap();
  await expect(phone.getByRole("alert")).toContainText(/^The code does not fit/);
  await code.fill(await site.ask("code", secret, 0));
  await button(phone, "Accept the invitation").tap();
  await approveOnPhone(phone, site, "6.1.0-7");
  expect(await site.ask("custos", "undo")).toMatch(/ann .*web-2/);

  await page.reload();
  await expect(page.getByRole("alert")).toContainText("This invitation was used");
  await page.context().clearCookies();
  await page.goto("about:blank");
  await logIn(page, site, "account", "ann", await site.ask("code", secret, 1));
  await expect(card(page, "Login")).toContainText("Roleoperator");
  await inspect(page, "account");
  await act(card(page, "Sessions"), "End session");
  await open(phone, /ann.*operator/);
  await expect(phone.getByRole("alert")).toContainText("Your session has ended");
  await site.ask("custos", "admin", "remove", "ann", "--yes");
  await phone.close();
});

test("change a password and add a second factor", async ({ page, site }) => {
  await site.ask(
    "custos",
    "user",
    "add",
    "bea",
    "--roles",
    "Auditor",
    "--password-file",
    `${site.folder}/password`,
  );
  await logIn(page, site, "account", "bea");
  const fields = { "Current password": "a wrong password", "New password": "a new long password" };
  const dialog = await begin(page, "Change password", { ...fields, "Repeat it": fields["New password"] });
  await button(dialog, "Change password").click();
  await expect(dialog.getByRole("alert")).toHaveText("Your current password is wrong.");
  await dialog.getByLabel("Current password").fill(site.password);
  await finish(dialog, "Change password");
  const factor = await begin(page, "Add second factor", { "Current password": fields["New password"] });
  await factor.getByLabel("Code", { exact: true }).fill(await site.ask("code", await scan(page), 0));
  await finish(factor, "Add second factor");
  await expect(card(page, "Login")).toContainText("a password and a code");
  await site.ask("custos", "user", "remove", "bea", "--yes");
});

test("from the provider to an approved boot, and a way in while it is down", async ({
  browser,
  page,
  site,
}) => {
  const provider = await startProvider(site, { olga: ["staff", "ops"], eve: ["sales"] });
  const groups = ["--group", "staff=auditor", "--group", "ops=operator"];
  await site.ask("custos", "sign-in", "set", ...provider.options, ...groups);
  await site.ask("stop", "coordinator");
  await site.ask("start_coordinator");

  const stranger = await newPhone(browser);
  await signIn(stranger, site, "eve");
  await expect(stranger.getByRole("alert")).toContainText(/None of your groups has a role.*sales/);
  await stranger.close();

  const phone = await newPhone(browser);
  let answer = "";
  phone.on("request", (request) => {
    if (request.url().startsWith(`${site.url}/?code=`)) answer = request.url();
  });
  await signIn(phone, site, "olga");
  await expect(card(phone, "Login")).toContainText(`Nameolga (${provider.issuer})Roleoperator`);
  await approveOnPhone(phone, site, "6.1.0-8");
  expect(await site.ask("custos", "undo")).toMatch(/olga .*web-2/);
  await page.goto(answer);
  await expect(page.getByRole("alert")).toContainText("begun in another tab");

  provider.stop();
  await button(page, "Sign in with Example").click();
  await expect(page.getByRole("alert")).toContainText(/cannot be reached.*log in with a password/);
  await inspect(page, "sign-in");
  await logIn(page, site, "users");
  await expect(card(page, "Single sign-on")).toContainText(/ops: operator.*olga/);
  await act(page, "Log out everyone");
  await open(phone, "Keys");
  await expect(phone.getByRole("alert")).toContainText("Your session has ended");
  await site.ask("custos", "sign-in", "remove", "--yes");
  await phone.reload();
  await expect(button(phone, "Log in")).toHaveClass("primary");
  await phone.close();
});
