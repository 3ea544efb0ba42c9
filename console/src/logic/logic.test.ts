import { expect, test } from "vitest";
import { query, step } from "../api/paths";
import type { BootEvent, Finding } from "../api/types";
import { csvLine } from "./csv";
import { currentFindings, linkOf } from "./findings";
import { story } from "./story";
import { shellWord } from "./untrusted";
import { addressText, certificatesIn, number, parseAddress, relative } from "./words";

const NOW = 1_800_000_000;
const event = (outcome: BootEvent["outcome"], part: string, hint: string): BootEvent => ({
  outcome,
  part,
  hint,
  type: "EV_IPL",
  digest: hint,
});

const finding = (code: string, severity: Finding["severity"], more: Partial<Finding> = {}): Finding => ({
  code,
  severity,
  topic: "Hosts",
  message: code,
  remedy: "",
  ...more,
});

test("the findings of both overviews appear once, the most urgent first", () => {
  const quick = [
    finding("hosts-not-asked", "unknown"),
    finding("server-away", "warning", { message: "new" }),
  ];
  const full = [finding("server-away", "warning", { message: "old" }), finding("boot-fails", "critical")];
  expect(currentFindings(quick, full).map((one) => one.message)).toEqual(["boot-fails", "new"]);
});

test("a finding leads to the page that shows more", () => {
  expect(linkOf(finding("hosts-refused", "warning"))?.href).toBe("#/hosts?state=refused");
  expect(linkOf(finding("keys-locked", "critical", { cluster: "demo", provider: "disk" }))?.href).toBe(
    "#/providers?authority=demo&name=disk",
  );
  expect(linkOf(finding("from-a-later-release", "warning", { topic: "New" }))).toBeUndefined();
});

test("a boot is told by part, the expected beside the found", () => {
  const events = [
    event("unexpected", "initrd", "i2"),
    event("unexpected", "kernel", "k2"),
    event("missing", "kernel", "k1"),
    event("matched", "boot-menu", "m"),
    event("missing", "initrd", "i1"),
  ];
  const told = story([
    { pcr: 0, verdict: "matches" },
    { pcr: 7, verdict: "ignored" },
    { pcr: 9, verdict: "differs", events },
  ]);
  expect(
    told.map((c) => [
      c.title,
      c.state,
      ...c.measurements.map((m) => `${m.expected?.hint ?? ""}>${m.found?.hint ?? ""}`),
    ]),
  ).toEqual([
    ["Firmware", "as expected"],
    ["Secure Boot", "no events"],
    ["Boot loader", "no events"],
    ["Boot menu", "as expected", "m>m"],
    ["Kernel", "differs", "k1>k2"],
    ["Initrd", "differs", ">i2", "i1>"],
  ]);
});

test("a PCR that differs without events is not lost", () => {
  expect(story([{ pcr: 15, verdict: "log-differs", change: "why" }]).at(-1)).toMatchObject({
    state: "differs",
    notes: ["PCR 15: why."],
  });
});

test("texts stay text in a spreadsheet", () => {
  expect(csvLine([7, 'a,"b"', "=1+1", " @x", "-2"])).toBe(`"7","a,""b""","'=1+1","' @x","'-2"\r\n`);
});

test("control characters are escaped in CSV", () => {
  expect(csvLine(["\t=1\r\n\x1b\x9b\u202eë"])).toBe('"\\x09=1\\x0d\\x0a\\x1b\\u009b\\u202eë"\r\n');
});

test("a name is one word in a suggested command", () => {
  expect(["disk-1", "", "=ls", "a b;$(c)", "a'\\", "a'\n\x9b"].map(shellWord)).toEqual([
    "disk-1",
    "''",
    "'=ls'",
    "'a b;$(c)'",
    "'a'\\'''\\\\''",
    "$'a\\047\\012\\302\\233'",
  ]);
});

test("names stay in their place of a URL", () => {
  for (const name of ["..", ".", "../x", "a\\b", "a?b#c"])
    expect(new URL(`https://example.org/a/${step(name)}/z`).pathname).toMatch(/^\/a\/[^/]+\/z$/);
  expect(query({ image: "web 12&8", empty: "", limit: 0 })).toBe("?image=web%2012%268&limit=0");
});

test("addresses are read as they are shown", () => {
  for (const text of ["kms", "kms.example.org:5696", "[2001:db8::1]:1"])
    expect(addressText(parseAddress(text))).toBe(text);
  for (const text of ["2001:db8::1", "https://kms", "kms:"])
    expect(() => parseAddress(text)).toThrow("HOST:PORT");
});

test("only certificates are taken from what is pasted", () => {
  const pem = (kind: string) => `-----BEGIN ${kind}-----\r\nAAAA\r\n-----END ${kind}-----\n`;
  expect(certificatesIn(`subject\n${pem("PRIVATE KEY")}${pem("CERTIFICATE")}`)).toEqual([pem("CERTIFICATE")]);
  expect(() => certificatesIn(pem("CERTIFICATE REQUEST"))).toThrow("PEM");
});

test("thousands are set apart", () => {
  expect([0, 999, 1000, 1234567].map(number)).toEqual(["0", "999", "1,000", "1,234,567"]);
});

test("times are told in their largest unit", () => {
  expect([-5, -240, 3600].map((s) => relative(NOW + s, NOW))).toEqual([
    "just now",
    "4 minutes ago",
    "in 1 hour",
  ]);
});
