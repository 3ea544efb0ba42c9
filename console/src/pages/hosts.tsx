import type { VNode } from "preact";
import { useLayoutEffect, useRef } from "preact/hooks";
import type { Host, HostPage } from "../api/types";
import { bootFilter, FACT_TITLES } from "../logic/facts";
import { briefReason, ownArguments, unusualOf } from "../logic/refusals";
import { count, number } from "../logic/words";
import { useHosts } from "../state/hosts";
import { filterBy, linkWith } from "../state/route";
import { useSite } from "../state/site";
import { Unusual } from "../ui/change";
import { FactName } from "../ui/fact";
import { Select } from "../ui/fields";
import { Filters, Search } from "../ui/filters";
import { Icon } from "../ui/icon";
import { Page, Shown } from "../ui/layout";
import { RowMenu } from "../ui/row-menu";
import { Table } from "../ui/table";
import { HostLink, State, Time } from "../ui/values";
import { APPROVE, HostActions } from "./host-actions";
import { NextBoots, Refusals } from "./refusals";

const PAGE_HOSTS = 50;
const KERNELS_OFFERED = 50;
const TESTS = { "": "is", without: "is not", unknown: "is unknown" };
const ORDERS = {
  "": "Urgent first",
  host: "Name",
  image: "Image",
  "-since": "Newest first",
  since: "Oldest first",
};

const optionsOf = (counts: Record<string, number> = {}): [string, string][] => [
  ["", "All"],
  ...Object.entries(counts).map(([name, n]): [string, string] => [name, `${name} (${number(n)})`]),
];

export function Hosts(): VNode {
  const { parameters, may } = useSite();
  const { search = "", state, image, sort, offset } = parameters;
  const boot = bootFilter(parameters);
  const hosts = useHosts({ search: search.trim(), state, image, sort, offset, ...boot, limit: PAGE_HOSTS });
  const showsRefused =
    !search && !image && !offset && !Object.values(boot).some(Boolean) && (!state || state === "refused");
  return (
    <Page
      title="Hosts"
      actions={
        may("Custos.ManageInventory") && (
          <a class="button primary" href="#/add-host">
            <Icon name="plus" /> Add a host
          </a>
        )
      }
    >
      <Filters first={<Search placeholder="Name, image, kernel or reason" />}>
        <Select
          label="State"
          value={state}
          options={optionsOf(hosts.value?.states)}
          choose={(one) => filterBy({ state: one })}
        />
        <Select
          label="Image"
          value={image}
          options={optionsOf(hosts.value?.images)}
          choose={(one) => filterBy({ image: one })}
        />
        <Select
          label="Order"
          value={sort}
          options={Object.entries(ORDERS)}
          choose={(one) => filterBy({ sort: one })}
        />
        <FactFilter kernels={hosts.value?.kernels} />
      </Filters>
      {showsRefused && !!hosts.value?.states.refused && <Refusals />}
      {showsRefused && <NextBoots />}
      <Shown of={hosts}>{(page) => <Listed page={page} offset={Number(offset ?? 0)} />}</Shown>
    </Page>
  );
}

/** Each new value makes the nodes go through all hosts, so it applies only when it is complete. */
function FactFilter({ kernels = {} }: { kernels?: Record<string, number> }): VNode {
  const { fact, test, value = "" } = useSite().parameters;
  const isKernel = !fact || fact === "kernel";
  const field = useRef<HTMLInputElement>(null);
  useLayoutEffect(() => {
    if (field.current) field.current.value = value;
  }, [value]);
  return (
    <div class="filters">
      <Select
        label="Part of the boot"
        value={fact || "kernel"}
        options={[...FACT_TITLES, ["argument", "One kernel argument"]]}
        choose={(one) => filterBy({ fact: one, value: "" })}
      />
      <Select
        label="Condition"
        value={test}
        options={Object.entries(TESTS)}
        choose={(one) => filterBy({ test: one })}
      />
      <label class="field search">
        <span>Label or digest</span>
        <input
          ref={field}
          type="text"
          list="kernels"
          spellcheck={false}
          placeholder={fact === "argument" ? "apparmor=0" : undefined}
          onChange={(event) => filterBy({ value: event.currentTarget.value })}
        />
      </label>
      <datalist id="kernels">
        {isKernel &&
          Object.entries(kernels)
            .slice(0, KERNELS_OFFERED)
            .map(([name, n]) => <option key={name} value={name} label={count(n, "host")} />)}
      </datalist>
    </div>
  );
}

/** Counts the hosts for which the filter by a fact is not certain. */
function Doubts({ page }: { page: HostPage }): VNode | null {
  const { unknown_boots: unknown = 0, claimed_boots: claimed = 0 } = page;
  if (useSite().parameters.test === "unknown") return null;
  return (
    <>
      {unknown > 0 && (
        <p class="notice warning">
          This leaves out {count(unknown, "host")} for which that part is unknown.{" "}
          <a href={linkWith({ test: "unknown", offset: "" })}>Show them</a>
        </p>
      )}
      {claimed > 0 && (
        <small>
          For {count(claimed, "host")}, this compared a label that the TPM does not prove. For proof, follow a
          digest on a host's page.
        </small>
      )}
    </>
  );
}

function Listed({ page, offset }: { page: HostPage; offset: number }): VNode {
  const mayAct = APPROVE.some(useSite().may);
  const end = offset + page.hosts.length;
  return (
    <div class="card">
      {page.details.length > 0 && (
        <p class="notice warning">Verdicts of some servers are missing. {page.details.join("; ")}</p>
      )}
      <Doubts page={page} />
      <div class="heading">
        <p class="muted" aria-live="polite">
          {page.matching > PAGE_HOSTS && end > offset && `${number(offset + 1)}–${number(end)} of `}
          {count(page.matching, "host")}
        </p>
        <div class="row">
          {offset > 0 && (
            <a class="button" href={linkWith({ offset: Math.max(0, offset - PAGE_HOSTS) })}>
              Previous
            </a>
          )}
          {end < page.matching && (
            <a class="button" href={linkWith({ offset: end })}>
              Next
            </a>
          )}
        </div>
      </div>
      <Table
        compact
        rows={page.hosts}
        id={(h) => h.host}
        empty={
          Object.keys(page.states).length > 0 ? (
            <>
              No host matches. <a href="#/hosts">Show all hosts</a>
            </>
          ) : (
            "No host has joined yet."
          )
        }
        columns={{
          Host: (h) => <HostLink name={h.host} />,
          State: (h) => <State is={h.state} />,
          Since: (h) => <Time at={h.since} />,
          Image: (h) => h.image && `${h.image}${h.own_boot ? " + own boot" : ""}`,
          Kernel: (h) => h.kernel && <FactName of={h.kernel} />,
          Why: (h) =>
            (h.why || h.arguments) && (
              <>
                {briefReason(h)} <Unusual why={unusualOf(h)} />{" "}
                {h.arguments && <small>Own arguments: {ownArguments(h)}</small>}
              </>
            ),
          ...(mayAct && {
            Actions: (h: Host) =>
              (h.cluster || h.authority) && (
                <RowMenu label={`Actions for ${h.host}`}>
                  <HostActions host={h} />
                </RowMenu>
              ),
          }),
        }}
      />
    </div>
  );
}
