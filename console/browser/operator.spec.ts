// The rest of an operator's day: backups, new hosts, updates, keys and mistakes. It runs with or without jobs.spec.ts.

import { copyFileSync, readFileSync, statSync } from "node:fs";
import { dirname } from "node:path";
import { expect, type Page } from "@playwright/test";
import { act, begin, button, card, download, finish, inspect, logIn, row, type Site, test } from "./site";

test.describe.configure({ mode: "serial" });

const OPEN = "custos-host get-key --ciphertext data.ckek --format hex";
const records = (page: Page, hasText: string | RegExp) => page.getByRole("listitem").filter({ hasText });
const opening = (site: Site, host: string) => expect.poll(() => site.ask("shell", host, OPEN));

let backupKey = "";
let diskKey = "";

async function backUp(page: Page) {
  await page.getByLabel("Key file").setInputFiles(backupKey);
  const cluster = await download(page, "Keys and settings");
  await expect(button(page, "Confirm")).toHaveCount(0);
  const files = { cluster, coordinator: await download(page, "Hosts and people") };
  const dialog = await begin(page, "Confirm");
  await dialog.getByLabel("The file of keys and settings").setInputFiles(files.cluster);
  await dialog.getByLabel("The file of hosts and people").setInputFiles(files.cluster);
  await expect(dialog.getByRole("alert")).toContainText("a different backup");
  await expect(button(dialog, "Confirm")).toBeDisabled();
  await dialog.getByLabel("The file of hosts and people").setInputFiles(files.coordinator);
  await expect(dialog).toContainText("It has the new keys of vault");
  await finish(dialog, "Confirm");
  return files;
}

test("finish a native provider, its rotation and their backups", async ({ page, site }) => {
  await logIn(page, site, "providers");
  await act(page, "Create", { Name: "vault" });
  await page.getByLabel("Key file").setInputFiles(`${site.folder}/password`);
  await expect(page.getByRole("alert")).toContainText("not a backup key");
  expect(await site.ask("gets_key", "web-1", "vault")).toBe(false);
  backupKey = await download(page, "Create a key");
  await backUp(page);
  await expect.poll(() => site.ask("gets_key", "web-1", "vault")).toBe(true);

  const current = card(page, "Primary key").getByRole("definition").first();
  const first = await current.innerText();
  await act(page, "Rotate");
  await expect(card(page, "Back up the new primary key")).toBeVisible();
  await inspect(page, "provider-native");
  await page.getByRole("link", { name: "Overview" }).click();
  await expect(page.getByText("vault needs attention: the rotation waits for a backup")).toBeVisible();
  await page.getByRole("link", { name: "Backup", exact: true }).click();
  await expect(page.getByText("and so does the site's recovery secret")).toBeVisible();
  const counted = async () =>
    JSON.parse(await site.ask("custos", "--json", "cluster", "status", "--node", "n1"));
  const before = (await counted()).last_backup;
  await page.getByLabel("Key file").setInputFiles(backupKey);
  await download(page, "Keys and settings");
  expect((await counted()).last_backup).toBe(before);
  await page.reload();
  const files = await backUp(page);
  const after = await counted();
  expect(after.last_stored_backup).toBe(after.last_backup);
  await expect(card(page, "State")).toContainText(/Last backup.*(just now|minute).*none/);
  const nightly = card(page, "Nightly backups");
  await expect(nightly).toContainText(/make no backups.*no destination.*none is recorded/);
  await site.ask("custos", "backup", "rehearse", dirname(files.cluster), "--recipient-key", backupKey);
  await expect(nightly).toContainText(/succeeded just now, by admin. A local file.*opened 1 of 1 key/);
  expect(await site.ask("rehearse_with_wrong_secret", files.cluster)).toBe(77);
  await expect(nightly).toContainText(/Last rehearsalfailed just now, by admin: /);
  await inspect(page, "backup");
  for (const file of Object.values(files))
    expect(
      JSON.parse(
        await site.ask("custos", "--output", "json", "backup", "verify", file, "--recipient-key", backupKey),
      ),
    ).toMatchObject({ content: "good" });
  // Without the query, the backups lack the register of keys and the principal's key.
  const sizes = {
    "Keys and settings": statSync(files.cluster).size,
    "Hosts and people": statSync(files.coordinator).size,
  };
  await page.route(/backup\?with-/, (route) =>
    route.continue({ url: route.request().url().replace(/\?.*/, "") }),
  );
  for (const [name, size] of Object.entries(sizes))
    expect(statSync(await download(page, name)).size).toBeLessThan(size - 100);
  await page.goto(`${site.url}/#/providers?name=vault`);
  await expect(current).not.toHaveText(first);
  const stored = await site.ask(
    "custos",
    "backup",
    "show",
    files.cluster,
    "key-providers/vault",
    "--recipient-key",
    backupKey,
  );
  expect(stored).toContain(await current.innerText());
});

test("a role that may only back up the coordinator gets no backup of the cluster", async ({ page, site }) => {
  await site.ask("custos", "role", "set", "copies", "--privileges", "Custos.BackUp,Custos.ReadInventory");
  await site.ask(
    "custos",
    "user",
    "add",
    "copier",
    "--roles",
    "copies",
    "--password-file",
    `${site.folder}/password`,
  );
  await logIn(page, site, "backup", "copier");
  await page.getByLabel("Key file").setInputFiles(backupKey);
  await button(page, "Keys and settings").click();
  await expect(page.getByRole("status")).toContainText(/Nothing was saved.*Custos.ManageUsers/);
});

test("add a host by pasting one command, and watch it arrive", async ({ page, site }) => {
  await site.ask("install", "web-3");
  await logIn(page, site, "hosts");
  await page.getByRole("link", { name: "Add a host" }).click();
  await act(page, "Create token", { "Number of hosts": "2" });
  await expect(page.getByText("Waiting for a host to join")).toBeVisible();
  const command = await page.locator(".command code").innerText();
  expect(command).toContain("custos_host_");
  expect(await site.ask("shell", "web-3", command)).not.toContain("failed: ");
  await expect(row(page, "web-3")).toContainText(/attested.*It booted web 12.8/);
  await expect(page.getByText("1 of 2 hosts joined")).toBeVisible();
  await inspect(page, "add-host");
  await act(card(page, "Open tokens"), "Revoke");
  await expect(card(page, "Open tokens")).toContainText("No token can admit a host now");
});

test("approve a kernel update of several hosts at once", async ({ page, site }) => {
  for (const [host, kernel] of Object.entries({ "web-1": "6.1.0-3", "web-3": "6.1.0-3", "web-2": "6.1.0-4" }))
    await site.ask("reboot_into_refusal", host, kernel);
  await logIn(page, site, "hosts");
  const update = records(page, "6.1.0-3");
  await expect(update.getByRole("link")).toHaveText(["web-1", "web-3"]);
  await expect(update.locator("mark")).toHaveText("6.1.0-3");
  await expect(records(page, "6.1.0-4")).toContainText("Unusual");
  await expect(button(records(page, "6.1.0-4"), "Approve 1 host")).toHaveClass("danger");
  await inspect(page, "refusals");
  await act(update, "Approve 2 hosts");
  for (const host of ["web-1", "web-3"]) await expect(row(page, host)).toContainText("attested");
  await expect(row(page, "web-2")).toContainText("refused");
  await act(records(page, "6.1.0-4"), "Reject 1 host", { Reason: "not planned" });
  await expect(row(page, "web-2")).toContainText(/refused.*6.1.0-4.*rejected: not planned \(operator, /);
  await expect(button(records(page, "6.1.0-4"), "Approve 1 host")).toHaveCount(0);
  await row(page, "web-2").getByRole("link").click();
  await expect(card(page, "What it runs")).toContainText(/This boot is refused.*Kernel6.1.0-4/);
  const dialog = await begin(page, "Approve anyway");
  await expect(dialog).toContainText("operator has rejected this boot: not planned");
  await dialog.getByLabel("I expected the unusual boot of web-2: this boot was rejected").check();
  await finish(dialog, "Approve anyway");
  await expect(page.locator("h1 + p")).toContainText("attested");
});

test("find the hosts that run a kernel, and those that do not", async ({ page, site }) => {
  await logIn(page, site, "hosts");
  await page.getByLabel("Label or digest").fill("6.1.0-3");
  await page.keyboard.press("Enter");
  await expect(page.locator("tbody tr")).toHaveText([/web-1.*6.1.0-3/, /web-3.*6.1.0-3/]);
  await inspect(page, "hosts-by-kernel");
  await page.getByLabel("Condition").selectOption("is not");
  await expect(page.locator("tbody tr")).toHaveText([/db-1.*6.1.0-2/, /web-2.*6.1.0-4/]);
  await row(page, "web-2").getByRole("link").click();
  await expect(card(page, "Accepted boots")).toContainText("6.1.0-1 -> 6.1.0-4");
  await expect(card(page, "TPM")).toContainText(/Fingerprint([0-9a-f]{4}-){5}/);
  await card(page, "What it runs")
    .getByRole("row")
    .filter({ hasText: /^Kernel/ })
    .getByRole("link")
    .click();
  await expect(page.locator("tbody tr")).toHaveText([/web-2.*attested/]);
});

test("quarantine a host from the list, and undo that in its history", async ({ page, site }) => {
  await logIn(page, site, "hosts");
  await button(page, "Actions for web-3").click();
  await inspect(page, "row-menu");
  await page.keyboard.press("Escape");
  await expect(button(page, "Quarantine")).toHaveCount(0);
  await page.keyboard.press("Enter");
  await act(row(page, "web-3"), "Quarantine", { Reason: "stolen" });
  await expect(row(page, "web-3")).toContainText(/quarantined.*stolen \(operator, /);
  await page.getByRole("link", { name: "web-3" }).click();
  await act(records(page, "operator put web-3 in quarantine"), "Undo");
  await act(page, "Attest now");
  await expect.poll(() => site.ask("gets_key", "web-3", "vault")).toBe(true);
});

test("see which disks are encrypted", async ({ page, site }) => {
  diskKey = await site.ask(
    "shell",
    "web-1",
    `${OPEN} --create --provider vault --context data --disk /dev/vdb`,
  );
  expect(diskKey).toMatch(/^[0-9a-f]+\s*$/);
  await opening(site, "web-1").toBe(diskKey);
  await logIn(page, site, "keys");
  await expect(row(page, "/dev/vdb")).toBeVisible();
  await expect(row(page, "vault").nth(1)).toBeVisible();
  await inspect(page, "keys");
  await page.getByLabel("Opens").selectOption("Any encrypted volume");
  await expect(page.locator("tbody tr")).toHaveText([/web-1.*Disk \/dev\/vdb.*vault/]);
  await page.getByRole("link", { name: "web-1" }).click();
  await expect(card(page, "Keys and volumes")).toContainText(/Disk \/dev\/vdb.*1 encrypted volume/);
  await expect(card(page, "TPM")).toContainText("IBM");
  await expect(card(page, "Approved boots")).toContainText("6.1.0-3");
  await expect(card(page, "History")).toContainText("web-1");
  await inspect(page, "host-keys");
});

async function showDiskKey(page: Page, site: Site) {
  await logIn(page, site, "keys?search=/dev/vdb");
  await row(page, "web-1").first().locator("a.id").click();
}

test("move a disk to another host, and see who opened its key", async ({ page, site }) => {
  await site.ask("shell", "web-2", "cp ../web-1/data.ckek* .");
  expect(await site.ask("shell", "web-2", OPEN)).toContain("failed: ");
  await logIn(page, site, "hosts?name=web-2");
  const dialog = await begin(page, "Take over keys");
  await expect(dialog.getByLabel("web-1")).toBeVisible();
  await expect(dialog).not.toContainText("all keys of");
  await dialog.getByLabel("web-1").check();
  await expect(dialog).toContainText("Disk /dev/vdb");
  await inspect(page, "take-over");
  await finish(dialog, "Take over keys");
  await opening(site, "web-2").toBe(diskKey);
  await button(page, "Log out").click();
  await showDiskKey(page, site);
  await expect(card(page, "Who opened this key").locator("tbody tr")).toHaveText([
    /web-1.*(just now|ago)/,
    /web-2.*(just now|ago)/,
  ]);
  await inspect(page, "key");
});

test("get a lost ciphertext back", async ({ page, site }) => {
  await site.ask("shell", "web-1", "rm data.ckek data.ckek.context");
  expect(await site.ask("shell", "web-1", OPEN)).toContain("failed: ");
  await showDiskKey(page, site);
  copyFileSync(await download(page, "Download ciphertext"), `${site.folder}/web-1/data.ckek`);
  copyFileSync(await download(page, "Download context"), `${site.folder}/web-1/data.ckek.context`);
  await opening(site, "web-1").toBe(diskKey);
});

test("revoke one key, and undo that", async ({ page, site }) => {
  await showDiskKey(page, site);
  await act(page, "Revoke", { Reason: "the disk was stolen" });
  await expect(page.getByText("operator revoked this key")).toContainText("the disk was stolen");
  await opening(site, "web-1").toContain("revoked");
  expect(await site.ask("gets_key", "web-1", "vault")).toBe(true);
  await act(page, "End revocation");
  await opening(site, "web-1").toBe(diskKey);
  await page.getByRole("link", { name: "Audit log" }).click();
  await act(records(page, "custos key revoke"), "Undo");
  await opening(site, "web-1").toContain("revoked");
  await expect(records(page, "custos key unrevoke")).toHaveCount(2);
  await act(records(page, "custos key unrevoke").first(), "Undo");
  await opening(site, "web-1").toBe(diskKey);
});

test("see whom a rule hits, make the mistake anyway, and undo it", async ({ page, site }) => {
  await logIn(page, site, "providers");
  await act(page, "Create group", { Name: "front", "web-3": true });
  await page.getByRole("link", { name: "vault", exact: true }).click();
  const dialog = await begin(page, "Set rules", { web: true, front: true, "Host patterns": "wbe-*" });
  await expect(dialog.getByText("would lose keys").locator("..")).toContainText(/web-1.*web-2/);
  await expect(dialog.locator(".notice.warning")).toContainText("wbe-*");
  await inspect(page, "rules");
  await finish(dialog, "Set rules");
  await opening(site, "web-1").toContain("failed: ");
  await page.getByRole("link", { name: "Overview" }).click();
  await expect(page.getByText(/^2 hosts .* can no longer open keys of vault/)).toBeVisible();
  await page.getByRole("link", { name: "Audit log" }).click();
  const undo = await begin(records(page, "wbe-*"), "Undo");
  await expect(undo.getByText("would be able to get keys of vault")).toContainText(/web-1.*web-2/);
  await inspect(page, "undo");
  await finish(undo, "Undo");
  await opening(site, "web-1").toBe(diskKey);
});

test("replace a mainboard, and keep the keys", async ({ page, site }) => {
  await site.ask("reboot_into_refusal", "web-1", "6.1.0-1", true);
  await logIn(page, site, "hosts?name=web-1");
  const dialog = await begin(card(page, "TPM"), "Replace TPM");
  await expect(dialog).toContainText(/Bound to[0-9a-f]{64}It now has[0-9a-f]{64}/);
  await inspect(page, "replace-tpm");
  await finish(dialog, "Replace TPM");
  await opening(site, "web-1").toBe(diskKey);
});

test("an auditor reads and downloads the report, and can change nothing", async ({ page, site }) => {
  await site.ask(
    "custos",
    "user",
    "add",
    "ann",
    "--roles",
    "Auditor",
    "--password-file",
    `${site.folder}/password`,
  );
  await logIn(page, site, "report", "ann");
  await expect(page.getByText("All audit logs are verified")).toBeVisible();
  await expect(card(page, "Hosts")).toContainText("/dev/vdb");
  await expect(card(page, "Hosts").getByRole("cell").first()).toHaveCSS("overflow-wrap", "break-word");
  await inspect(page, "report");
  for (const format of ["HTML", "CSV", "JSON"])
    expect(readFileSync(await download(page, format), "utf8")).toContain("vdb");
  await page.getByRole("link", { name: "Keys", exact: true }).click();
  await row(page, "/dev/vdb").first().locator("a.id").click();
  await expect(card(page, "History")).toContainText("revoked");
  await expect(page.getByRole("main").getByRole("button")).toHaveCount(0);
});

test("the overview has charts, and on a phone the answer comes before the menu", async ({ page, site }) => {
  await logIn(page, site);
  await page.getByLabel("Period").selectOption("Last hour");
  await expect(page.getByRole("img", { name: /^Host states.* [1-9] attested/ })).toBeVisible();
  await expect(
    page.getByRole("img", { name: /^Key releases.*[1-9]\d* refused, [1-9]\d* released/ }),
  ).toBeVisible();
  await inspect(page, "charts");
  await page.setViewportSize({ width: 390, height: 664 });
  await expect(page.getByRole("navigation")).toBeHidden();
  expect((await page.getByRole("heading", { level: 2 }).first().boundingBox())?.y).toBeLessThan(160);
  await button(page, "Menu").click();
  await page.getByRole("link", { name: "Hosts", exact: true }).click();
  await expect(page.getByRole("navigation")).toBeHidden();
  await expect(row(page, "web-3")).toBeInViewport();
  await button(page, "Filters").click();
  await expect(page.getByLabel("State")).toBeVisible();
});
