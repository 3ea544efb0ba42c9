// Letting people and machines in, and putting them out again. It runs with or without the other files.

import { expect } from "@playwright/test";
import { act, agree, begin, button, card, finish, inspect, logIn, menuOf, row, test } from "./site";

test("invite an operator, give them a second factor, and remove them", async ({ browser, page, site }) => {
  await logIn(page, site, "users");
  const invitation = await begin(page, "Invite", { Name: "olga" });
  await invitation.getByLabel("Role").selectOption("operator");
  await finish(invitation, "Invite");
  const command = (await page.locator("details .command code").textContent()) ?? "";
  expect(command).toMatch(/^custos login custos_login_/);
  await site.ask("accept_invitation", command);
  const policy = await begin(page, "Require");
  await button(policy, "Require").click();
  await expect(policy.getByRole("alert")).toContainText("second factor"); // It would lock this user out.
  await button(policy, "Cancel").click();
  await expect(row(page, "olga")).toHaveText([/operator.*command line, password/]);
  const factor = await begin(await menuOf(page, "olga"), "Set second factor");
  await expect(button(page, "Set roles")).toHaveCount(0);
  const secret = await factor.locator("code").innerText();
  await factor.getByLabel("Code", { exact: true }).fill(await site.ask("code", secret, 0));
  await finish(factor, "Set second factor");
  await inspect(page, "people");

  const olga = await browser.newPage();
  await logIn(olga, site, "hosts?name=web-2", "olga", await site.ask("code", secret, 1));
  await expect(button(olga, "Quarantine")).toBeVisible();
  await expect(button(olga, "Remove")).toHaveCount(0);
  await act(olga, "Attest now");
  await act(await menuOf(page, "olga"), "Remove second factor");
  await agree(await begin(await menuOf(page, "olga"), "Remove"), "Remove", "end for good");
  await expect(row(page, "olga")).toHaveCount(0);
  await olga.close();
});

test("a second invitation warns that the first, stronger one still works", async ({ page, site }) => {
  await logIn(page, site, "users");
  for (const role of ["administrator", "auditor"]) {
    const invitation = await begin(page, "Invite", { Name: "twice" });
    await invitation.getByLabel("Role").selectOption(role);
    await finish(invitation, "Invite");
  }
  await expect(card(page, "Send this to twice")).toContainText("still makes twice an administrator");
});

test("an invitation for a name in use asks first", async ({ page, site }) => {
  await logIn(page, site, "users");
  await agree(await begin(page, "Invite", { Name: "operator" }), "Invite", "acts as operator");
  await expect(card(page, "Send this to operator")).toBeVisible();
});

test("everyday pages use everyday words, and name the commands for servers", async ({ page, site }) => {
  await logIn(page, site);
  for (const name of ["Overview", "Hosts", "Keys", "Images", "Backup", "People", "Servers"]) {
    await page.getByRole("navigation").getByRole("link", { name, exact: true }).click();
    await expect(page.getByRole("heading", { level: 1 })).toHaveText(name);
    await expect(page.locator(".loading")).toHaveCount(0);
    expect
      .soft(await page.locator("body").innerText())
      .not.toMatch(
        /trusted cluster|principal|services|standby|coordinator|base image|TrustedAdmin|PCR|remediat/i,
      );
  }
  await expect(card(page, "After a loss or theft")).toContainText("custos cluster rekey");
  await inspect(page, "servers");
});

test("approve an unknown TPM, a new mainboard and a forgotten host, and remove the host", async ({
  page,
  site,
}) => {
  const state = page.locator("h1 + p");
  await site.ask("admit_only_known_tpms", true);
  await site.ask("install", "new-1");
  await logIn(page, site, "add-host");
  await act(page, "Create token");
  await site.ask("shell", "new-1", await page.locator(".command code").innerText());
  await page.getByRole("link", { name: "Review it" }).click();
  await expect(page.getByText("Unknown TPM:")).toBeVisible();
  await act(page, "Approve TPM");
  await expect(state).toContainText("attested");

  await site.ask("reboot_into_refusal", "new-1", "6.1.0-1", true);
  await page.reload();
  const dialog = await begin(page, "Approve TPM");
  await expect(dialog).toContainText(/Former TPM[0-9a-f]{64}Current TPM[0-9a-f]{64}.*stolen disk/);
  await inspect(page, "approve-tpm");
  await finish(dialog, "Approve TPM");
  await expect(state).toContainText("attested");

  await act(card(page, "TPM"), "Forget");
  await act(page, "Attest now");
  await expect(page.getByText("Not admitted yet:")).toBeVisible();
  await act(page, "Approve TPM");
  await expect(state).toContainText("attested");
  await act(page, "Remove");
  await expect(state).toContainText("removed");
  await site.ask("admit_only_known_tpms", false);
});
