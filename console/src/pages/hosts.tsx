import type { VNode } from "preact";
import type { Host, HostPage } from "../api/types";
import { briefReason, unusualOf } from "../logic/refusals";
import { count, number } from "../logic/words";
import { useHosts } from "../state/hosts";
import { filterBy, linkWith } from "../state/route";
import { useSite } from "../state/site";
import { Unusual } from "../ui/change";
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
  const hosts = useHosts({ search: search.trim(), state, image, sort, offset, limit: PAGE_HOSTS });
  const showsRefused = !search && !image && !offset && (!state || state === "refused");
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
      <Filters first={<Search placeholder="Name, image or reason" />}>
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
      </Filters>
      {showsRefused && !!hosts.value?.states.refused && <Refusals />}
      {showsRefused && <NextBoots />}
      <Shown of={hosts}>{(page) => <Listed page={page} offset={Number(offset ?? 0)} />}</Shown>
    </Page>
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
          Image: (h) => h.image,
          Why: (h) =>
            h.why && (
              <>
                {briefReason(h)} <Unusual why={unusualOf(h)} />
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
