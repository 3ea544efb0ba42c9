import { createHash, generateKeyPairSync } from "node:crypto";
import { expect, test } from "vitest";
import type { AuditRecord } from "../api/audit";
import { query } from "../api/paths";
import type { Host } from "../api/types";
import { checkedDigest, newBackupKey, recipientOf } from "./backup";
import { axisTop, stack } from "./chart";
import { peopleOf } from "./people";
import { completeness, withoutRepetitions } from "./records";
import { briefReason, groupRefusals, listsIn, piecesOf, unusualOf } from "./refusals";
import { story } from "./story";

const NOW = 1_800_000_000;

const refused = (host: string, change: string): Host => ({
  host,
  change,
  why: change,
  state: "refused",
  since: NOW,
  image: "",
  awaits_approval: true,
  cluster: "fleet",
  authority: "demo",
});

test("only hosts with the same digest are approved together", () => {
  const change = (digit: string): string => `kernel 1 -> 2 [digest ${digit.repeat(32)}]`;
  const groups = groupRefusals([
    refused("other", change("b")),
    refused("a1", change("a")),
    refused("a2", change("a")),
    refused("old", "kernel 1 -> 2"),
    refused("quoting", `${change("a")}, its initrd`),
    { ...refused("elsewhere", change("a")), authority: "second" },
  ]);
  expect(groups.map((group) => [group.change, ...group.hosts.map((one) => one.host)])).toEqual([
    [change("b"), "other"],
    [change("a"), "elsewhere"],
    [change("a"), "a1", "a2"],
    [undefined, "old"],
    [undefined, "quoting"],
  ]);
  expect(groups[0]?.reason).toBe("kernel 1 -> 2");
});

test("a change has two lists, and the words that differ stand out", () => {
  const { changed, unchanged } = listsIn(
    "kernel 6.1-1 -> 6.1-2, command line: +a=0 -quiet; firmware is equal",
  );
  expect(unchanged).toBe("firmware");
  expect(changed.flatMap((part) => piecesOf(part).filter((_, at) => at % 2))).toEqual([
    "6.1-2",
    "+a=0",
    "-quiet",
  ]);
});

test("one refused host among thousands is visible in a chart", () => {
  const sample = { at: NOW, values: { attested: 9999, refused: 1 } };
  expect(stack(sample, ["refused", "away", "attested"], axisTop([sample]))).toEqual([
    { series: "refused", y: 98, height: 2 },
    { series: "attested", y: 0, height: 98 },
  ]);
  expect([0, 3, 9, 13, 10_003].map((n) => axisTop([{ at: NOW, values: { n } }]))).toEqual([
    2, 4, 10, 16, 12_000,
  ]);
});

test("only the public half of a backup key is sent", async () => {
  const { privateKey, publicKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
  const publicPem = publicKey.export({ type: "spki", format: "pem" }).toString();
  expect(await recipientOf(privateKey.export({ type: "pkcs8", format: "pem" }).toString())).toBe(publicPem);
  expect(await recipientOf(await newBackupKey())).toContain("BEGIN PUBLIC KEY");
  await expect(recipientOf(publicPem)).rejects.toThrow("not a backup key");
});

test("a backup that was cut off is refused", async () => {
  const sha256 = (text: string): string => createHash("sha256").update(text).digest("hex");
  const file = `${JSON.stringify({ sealed: { sha256: sha256("sealed\npart") } })}\nsealed\npart`;
  expect(await checkedDigest(new Blob([file]))).toBe(sha256(file));
  await expect(checkedDigest(new Blob([file.slice(0, -1)]))).rejects.toThrow("incomplete");
  for (const other of ["", "null\n", "text\n"])
    await expect(checkedDigest(new Blob([other]))).rejects.toThrow("not a backup");
});

test("a list repeats its parameter", () => {
  expect(query({ host: ["a", "b"], none: [] })).toBe("?host=a&host=b");
});

test("a change is shown once, and a repeated change twice", () => {
  const record = (log: string, sentence: string, change: boolean) =>
    ({ log, sentence, change, outcome: "ok", time: "2026-01-31T12:00:00Z" }) as AuditRecord;
  const change = [record("coordinator", "quarantine", true), record("n1", "quarantine", true)];
  const opening = record("n2", "opened", false);
  expect(
    withoutRepetitions([...change, ...change, opening, opening]).map((one) => [one.sentence, one.times]),
  ).toEqual([
    ["quarantine", 1],
    ["quarantine", 1],
    ["opened", 2],
  ]);
  const withReason = [record("n1", "quarantine", true), record("coordinator", "quarantine: stolen", true)];
  expect(withoutRepetitions(withReason).map((one) => one.sentence)).toEqual(["quarantine: stolen"]);
});

test("a list names the first change, counts the rest, and still flags an unusual one", () => {
  const change = "kernel 1 -> 2, a different initrd, command line: +apparmor=0; Secure Boot is equal";
  expect(briefReason(refused("a", change))).toBe("New: kernel 2, and 2 more changes");
  const flagged = { ...refused("a", change), change_facts: { unusual: "other kernel arguments" } };
  expect(unusualOf(flagged)).toBe("other kernel arguments");
  expect(unusualOf(refused("a", "kernel 1 -> 2; Secure Boot is equal"))).toBeUndefined();
});

test("a group is unusual by the facts of its hosts, whatever the words are", () => {
  const change = `other words [digest ${"a".repeat(32)}]`;
  const facts = { unusual: "other code on a card" };
  const booted = [refused("a", change), { ...refused("b", change), change_facts: facts }];
  expect(groupRefusals(booted)[0]?.unusual).toBe(facts.unusual);
  const announced = {
    ...refused("c", ""),
    awaits_approval: false,
    next_boot: change,
    next_boot_facts: facts,
  };
  expect(groupRefusals([announced])[0]?.unusual).toBe(facts.unusual);
});

test("a new partition table is not reported as a new boot loader", () => {
  const event = { outcome: "unexpected", type: "", digest: "", hint: "", part: "partition-table" } as const;
  const chapters = story([{ pcr: 5, verdict: "differs", events: [event] }]);
  expect(chapters.filter((one) => one.state === "differs").map((one) => one.title)).toEqual([
    "Partitions and boot settings",
  ]);
});

test("a report with warnings does not call itself complete", () => {
  expect(completeness(true, [])).toContain("is complete");
  expect(completeness(true, ["a gap"])).not.toContain("complete");
  expect(completeness(false, [])).toContain("incomplete");
});

test("a login and its password are one person, and a namesake is another", () => {
  const logins = ["ann", "bob", "coordinator"].map((name) => ({
    name,
    role: "auditor",
    protected: name === "coordinator",
  }));
  const users = ["ann", "bob"].map((name) => ({ name, roles: [], has_login: name === "ann" }));
  expect(peopleOf(logins, users).map((one) => [one.name, !!one.login, !!one.user])).toEqual([
    ["ann", true, true],
    ["bob", true, false],
    ["bob", false, true],
  ]);
});

test("a configured login that was removed is not listed", () => {
  expect(peopleOf([{ name: "admin", role: "none", protected: false }], [])).toEqual([]);
});
