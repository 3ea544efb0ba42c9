// An operator's jobs, one after the other on one site.

import { X509Certificate } from "node:crypto";
import { readFileSync } from "node:fs";
import { expect } from "@playwright/test";
import { act, agree, begin, button, card, download, finish, inspect, logIn, menuOf, row, test } from "./site";

test.describe.configure({ mode: "serial" });

test("log in and out", async ({ page, site }) => {
  await page.goto(site.url);
  await page.getByLabel("User").fill("operator");
  await page.getByLabel("Password").fill("wröng €");
  await page.keyboard.press("Enter");
  await expect(page.getByRole("alert")).toContainText("The user, the password or the code is wrong.");
  await expect(page.getByText("custos password")).toBeVisible();
  await inspect(page, "log-in");
  await logIn(page, site);
  expect(await page.evaluate(() => [document.cookie, localStorage.length, sessionStorage.length])).toEqual([
    "",
    0,
    0,
  ]);
  await page.reload();
  await page.getByRole("button", { name: "Log out" }).click();
  await expect(page.getByRole("alert")).toHaveText("You are logged out.");
  expect(await page.context().cookies()).toEqual([]);
});

test("create a provider and use it", async ({ page, site }) => {
  await logIn(page, site, "providers");
  await inspect(page, "providers");
  await act(page, "Connect key servers", { Name: "disk", "Key servers": site.keyServer });
  await act(page, "Make a request");
  const request = await page.getByLabel("Signing request").inputValue();
  await inspect(page, "provider-new");
  await act(page, "Set the certificate", { Certificate: await site.ask("issue", "disk", request) });
  const trust = await begin(page, "Trust what they present");
  await expect(trust).toContainText(
    new X509Certificate(readFileSync(`${site.folder}/kmip/server.crt`)).fingerprint256,
  );
  await finish(trust, "Trust what they present");
  await act(page, "Make a key");
  for (const host of ["web-1", "web-2"])
    await expect.poll(() => site.ask("gets_key", host, "disk")).toBe(true);

  await act(page, "Set rules", { "web-1": true, "Host patterns": "db-*" });
  await expect.poll(() => site.ask("gets_key", "web-2", "disk")).toBe(false);
  const key = card(page, "Primary key").locator("code");
  const first = await key.innerText();
  await act(page, "Rotate");
  await expect(key).not.toHaveText(first);
  await act(page, "Set schedule", { "Days between rotations": "90" });
  await expect(card(page, "Primary key")).toContainText("every 90 days");
  await expect(row(page, site.keyServer)).toContainText("ok");
  await inspect(page, "provider");
});

test("see what an import or a deletion would do", async ({ page, site }) => {
  const file = `${site.folder}/web-12.9.custos-image.tgz`;
  await site.ask(
    "custos",
    "image",
    "export",
    "--event-log",
    `${site.folder}/db-1/binary_bios_measurements`,
    "--name",
    "web",
    "--image-version",
    "12.9",
    "--out",
    file,
  );
  await logIn(page, site, "images");
  await expect(row(page, "12.8")).toContainText("2 hosts");
  await expect(page.getByRole("link", { name: "1 refused host" })).toBeVisible();
  await inspect(page, "images");
  const deletion = await begin(row(page, "12.8"), "Delete");
  await expect(deletion).toContainText("web-1");
  await page.keyboard.press("Escape");
  const dialog = await begin(page, "Import");
  await dialog.getByLabel("Image file").setInputFiles(`${site.folder}/password`);
  await expect(dialog.getByRole("alert")).toBeVisible();
  await expect(dialog.getByRole("button", { name: "Import", exact: true })).toBeDisabled();
  await dialog.getByLabel("Image file").setInputFiles(file);
  await expect(dialog).toContainText("web 12.9 would change the verdict on 1 of 3 hosts");
  await expect(row(page, "db-1")).toContainText("attested");
  await inspect(page, "import");
  expect(await site.ask("custos", "image", "list")).not.toContain("12.9");
});

test("find the refused host and why, and approve it", async ({ page, site }) => {
  await logIn(page, site);
  await expect(page.getByText("The nodes refuse 1 host (db-1).")).toBeVisible();
  await inspect(page, "overview");
  await page.getByRole("link", { name: "See why" }).click();
  await expect(page.locator("tbody tr")).toHaveText([/db-1.*refused.*New: kernel 6.1.0-2/]);
  await page.getByLabel("State").selectOption("");
  await expect(page.locator("tbody tr")).toHaveCount(3);
  await inspect(page, "hosts");
  await page.getByLabel("Search").pressSequentially("Kernel 6.1");
  await expect(page.locator("tbody tr")).toHaveCount(1);
  await page.getByRole("link", { name: "db-1" }).click();
  await expect(page.getByRole("heading", { name: "Boot loader as expected" })).toBeVisible();
  await expect(page.getByRole("heading", { name: "Kernel differs" })).toBeVisible();
  await expect(card(page, "Its last boot").getByRole("row")).toHaveCount(0);
  await page
    .getByRole("listitem")
    .filter({ hasText: "Kernel differs" })
    .getByText(/\d differences?/)
    .click();
  await expect(
    card(page, "Its last boot")
      .getByRole("row")
      .filter({ hasText: "6.1.0-1" })
      .first()
      .locator("mark")
      .last(),
  ).toContainText("6.1.0-2");
  await inspect(page, "host");
  expect(await site.ask("gets_key", "db-1", "disk")).toBe(false);
  await act(page, "Approve");
  await expect(page.locator("h1 + p")).toContainText("attested");
  await expect.poll(() => site.ask("gets_key", "db-1", "disk")).toBe(true);
});

test("import a version, and delete a provider that nobody uses", async ({ page, site }) => {
  await logIn(page, site, "images");
  const dialog = await begin(page, "Import");
  await dialog.getByLabel("Image file").setInputFiles(`${site.folder}/web-12.9.custos-image.tgz`);
  await finish(dialog, "Import");
  await act(row(page, "12.9"), "Accept signed", {
    Certificates: readFileSync(`${site.folder}/admin/ca.crt`, "utf8"),
  });
  await expect(row(page, "accepted if signed")).toHaveCount(2);
  await act(row(page, "12.8"), "Require approval");
  await expect(row(page, "need approval")).toHaveCount(2);
  await page.getByRole("link", { name: "Key providers" }).click();
  await act(page, "Create", { Name: "lab" });
  await expect(card(page, "Back up the new primary key")).toBeVisible();
  const deletion = await begin(page, "Delete", { "Type lab to confirm": "disk" });
  await button(deletion, "Delete").click();
  await expect(deletion.getByRole("alert")).toContainText("Nothing was deleted");
  await button(deletion, "Cancel").click();
  await act(page, "Delete", { "Type lab to confirm": "lab" });
  await expect(page.locator("tbody tr")).toHaveText([/disk/]);
});

test("quarantine a host, let it in again, and forget it", async ({ page, site }) => {
  await logIn(page, site, "hosts?name=web-1");
  await act(page, "Quarantine", { Reason: "left in a taxi" });
  await expect(card(page, "History")).toContainText("left in a taxi");
  await expect.poll(() => site.ask("gets_key", "web-1", "disk")).toBe(false);
  await act(page, "End quarantine");
  await act(page, "Forget");
  await act(page, "Attest now");
  await expect.poll(() => site.ask("gets_key", "web-1", "disk")).toBe(true);
});

test("remediate drift, and see the task", async ({ page, site }) => {
  await site.ask("drift");
  await logIn(page, site, "clusters");
  const fleet = card(page, "Trusted cluster fleet");
  await expect(row(page, "web-1")).toContainText("lacks the key provider service");
  await expect(row(page, "n1")).toContainText(/https:\/\/127.0.0.1:\d+/);
  await inspect(page, "clusters");
  await act(fleet, "Remediate");
  await expect(fleet).toContainText("3 of 3 hosts use these services");
  await act(card(page, "Trust authority cluster demo"), "Remediate");
  await page.getByRole("link", { name: "Tasks" }).click();
  await expect(row(page, "Services applied config: update")).toContainText(/operator.*succeeded/);
  await expect(row(page, "Hosts: forget")).toContainText("web-1");
  await inspect(page, "tasks");
});

test("trust and deny TPMs; what people type stays text", async ({ page, site }) => {
  const markup = "<img src=x onerror=alert(1)>";
  const PEM = readFileSync(`${site.folder}/admin/ca.crt`, "utf8");
  await logIn(page, site, "trust");
  await act(card(page, "TPM makers"), "Add", { Name: "Infineon OPTIGA RSA", PEM });
  await act(card(page, "Single TPMs"), "Add", { Name: "spare", PEM });
  const everyTpm = await begin(page, "Deny", { Name: "old-firmware", Manufacturer: "id:00001014" });
  await expect(everyTpm).toContainText(/It matches [23] known hosts.*would lose keys: db-1/);
  await button(everyTpm, "Cancel").click();
  await act(page, "Deny", { Name: "old-firmware", Reason: markup, Manufacturer: "id:12345678" });
  await expect(row(page, "old-firmware")).toContainText(markup);
  await inspect(page, "trust");
  await act(row(page, "old-firmware"), "Lift");
  for (const name of ["Infineon", "spare"]) await act(row(page, name), "Delete");
  await expect(page.locator("tbody tr")).toHaveText([/tpm-maker/]);
});

test("read and export the audit log", async ({ page, site }) => {
  const records = page.getByRole("main").getByRole("listitem");
  await logIn(page, site, "audit");
  await expect(records.filter({ hasText: "operator put web-1 in quarantine" })).toHaveCount(1);
  await inspect(page, "audit");
  await page.getByLabel("Who").fill("operator");
  await page.getByLabel("Host").fill("db-1");
  await page.keyboard.press("Enter");
  await expect(records).toHaveText([/operator approved db-1 \(it gains disk\): kernel 6.1.0-1 -> 6.1.0-2/]);
  const csv = readFileSync(await download(page, "Export as CSV"), "utf8");
  expect(csv.trim().split("\r\n")).toEqual([
    expect.stringContaining('"actor"'),
    expect.stringContaining('"operator approved db-1'),
  ]);
  await page.goto(`${site.url}/#/audit`);
  await page.getByLabel("Show").selectOption("Use of keys");
  await expect(records.filter({ hasText: "web-2" }).first()).toContainText(/key\.generate/);
  await page.goto(`${site.url}/#/audit?show=all&action=session.create`);
  await expect(records.first()).toContainText("operator");
  // Opening the login page is no refused call.
  await page.goto(`${site.url}/#/audit?show=all&action=http.GET&search=/caller`);
  await expect(page.getByText("No record matches.")).toBeVisible();
});

test("give a colleague a role, and only what it allows is offered", async ({ page, site }) => {
  const user = "EXAMPLE\\helpdesk";
  await logIn(page, site, "roles");
  const role = await begin(page, "Add role", { Name: "looks" });
  await expect(role.getByLabel(/approve .*Custos.ApproveHosts/i)).toBeVisible();
  await role.getByLabel("TrustedAdmin.ReadTrustedHosts").check();
  await inspect(page, "add-role");
  await finish(role, "Add role");
  await expect(row(page, "looks")).toContainText("2 privileges");
  await act(page, "Add user", { Name: user, Password: "another long password" });
  await page.getByRole("link", { name: "People" }).click();
  const roles = await begin(await menuOf(page, user), "Set roles", { looks: true });
  await agree(roles, "Set roles", "gains these privileges");
  const password = await begin(await menuOf(page, user), "Set password", { Password: site.password });
  await agree(password, "Set password", "stops working");
  await page.getByRole("button", { name: "Log out" }).click();
  await logIn(page, site, "hosts?name=db-1", user);
  await expect(page.getByRole("navigation").getByRole("link")).toHaveText([
    "Overview",
    "Hosts",
    "Software",
    "Tasks",
    "Servers",
  ]);
  await expect(card(page, "Its last boot")).toContainText("Firmware");
  await expect(page.getByRole("main").getByRole("button")).toHaveCount(0);
});
