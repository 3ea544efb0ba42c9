import { expect, test } from "vitest";
import { query } from "../api/paths";
import { bootFilter, fingerprint, inReadingOrder, ownImage } from "./facts";
import { grantsOf } from "./grants";

test("a host is compared with its own image, and never with the first one", () => {
  const images = [
    { image: "db", version: "1" },
    { image: "web-lab", version: "1" },
    { image: "web-2", version: "2" },
    { image: "web", version: "1" },
  ];
  expect(ownImage(images, { object: "web", name: "web" })?.image).toBe("web");
  expect(ownImage(images, { name: "web" })?.image).toBe("web-2");
  expect(ownImage(images, { name: "mail" })).toBeUndefined();
  expect(ownImage(images, {})).toBeUndefined();
});

test("the filter by a fact becomes parameters of the list", () => {
  expect(query(bootFilter({}))).toBe("");
  expect(bootFilter({ value: " 6.1 " })).toEqual({ with: "kernel=6.1" });
  expect(bootFilter({ fact: "argument", test: "without", value: "a=0" })).toEqual({
    without: "argument=a=0",
  });
  expect(query(bootFilter({ test: "unknown" }))).toBe("?boot=unknown");
});

test("facts of unknown kinds come last", () => {
  const kinds = ["new", "firmware", "kernel"].map((kind) => ({ kind }));
  expect(inReadingOrder(kinds).map((one) => one.kind)).toEqual(["kernel", "firmware", "new"]);
});

test("a fingerprint reads as on the host", () => {
  expect(fingerprint(`3f2a91c407deb8651c30aa94${"0".repeat(40)}`)).toBe("3f2a-91c4-07de-b865-1c30-aa94");
});

test("an approval names a change of image, gained providers, and what is unknown", () => {
  const same = { host: "a", image_name: "web", last_image: "web", gains: [] };
  expect(grantsOf([{ ...same, change: "kernel" }], "kernel")).toEqual([]);
  expect(grantsOf([{ ...same, change: "kernel, initrd" }], "kernel")[0]?.text).toContain("initrd");
  expect(
    grantsOf([
      { ...same, gains: undefined },
      { ...same, host: "b", image_name: "db", gains: ["vault"] },
    ]).map((one) => one.text),
  ).toEqual([
    "This changes the image from web to db (b).",
    "This grants the keys of vault (b).",
    "It is not known whether this grants the keys of further providers (a).",
  ]);
});
