// `./dev bench console`: how long people wait with 10,000 hosts and 30,000 keys, by the browser's own clock.

import { expect } from "@playwright/test";
import { number } from "../src/logic/words";
import { logIn, test } from "./site";

/** A trial of the benchmark itself can ask for fewer. */
const HOSTS = Number(process.env.CUSTOS_BENCH_HOSTS ?? 10_000);
const KEYS = 3 * HOSTS;
/** The site has three hosts of its own, so the overview's counts differ from this in the last digit. */
const MANY = number(HOSTS).slice(0, -1);
const FIRST_VIEWS = { overview: MANY, hosts: MANY, keys: "one for each key" };

function report(what: string, times: number[]) {
  const sorted = times.map(Math.round).sort((a, b) => a - b);
  console.log(
    `${what}: median ${sorted[sorted.length >> 1]} ms, longest ${sorted.at(-1)} ms, of ${sorted.length}`,
  );
}

/** In the page: `shown(text)` gives the time after the first frame that has the text. */
const SHOWN = `window.shown = (text) => new Promise((done) => {
  const look = () => document.querySelector("main")?.textContent.includes(text)
    ? setTimeout(() => done(performance.now())) : requestAnimationFrame(look);
  requestAnimationFrame(look);
});`;

/** In the page: the coordinator may not answer with the listing of an earlier round. */
const ANEW = `{
  const plain = fetch;
  window.fetch = (path, options) => plain(path.replace(/&max-age-s=[0-9]+/, ""), options);
}`;

test("first view and filtering", async ({ browser, page, site }) => {
  test.setTimeout(1_800_000);
  console.log(`${number(HOSTS)} hosts attest, join and make keys: about eight minutes for 10,000`);
  await site.ask("grow", HOSTS);
  console.log(`measuring with ${number(await site.ask<number>("make_keys", HOSTS, KEYS))} keys`);
  const measureFirstViews = async (ofCoordinator: "restarted" | "running") => {
    for (const [view, text] of Object.entries(FIRST_VIEWS)) {
      const times: number[] = [];
      for (let round = 0; round < 5; round++) {
        if (ofCoordinator === "restarted") {
          await site.ask("stop", "coordinator");
          await site.ask("start_coordinator");
        }
        const fresh = await browser.newPage();
        await fresh.request.post(`${site.url}/api/session?cookie=true`, {
          headers: { Authorization: `Basic ${btoa(`operator:${site.password}`)}` },
        });
        await fresh.addInitScript(`${SHOWN} ${ANEW} window.firstView = shown("${text}");`);
        await fresh.goto(`${site.url}/#/${view}`);
        times.push(await fresh.evaluate("firstView"));
        await fresh.close();
      }
      report(`first view of the ${view}, coordinator ${ofCoordinator}`, times);
    }
  };
  await measureFirstViews("restarted");

  await page.addInitScript(SHOWN);
  await logIn(page, site, "hosts");
  await expect(page.getByText(`1–50 of ${number(HOSTS + 3)} hosts`)).toBeVisible();
  const times: number[] = [];
  for (let round = 0; round < 50; round++)
    for (const [search, text] of [
      ["web-", "2 hosts"],
      ["load", `of ${MANY}`],
    ])
      times.push(
        await page.evaluate(`{
        const field = document.querySelector("[type=search]"), began = performance.now();
        field.value = "${search}";
        field.dispatchEvent(new Event("input"));
        shown("${text}").then((end) => end - began);
      }`),
      );
  report("filtering", times);
  await page.getByRole("link", { name: "Next" }).click();
  await expect(page.getByText("51–100 of")).toBeVisible();
  await page.close();
  await measureFirstViews("running");
});
