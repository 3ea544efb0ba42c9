// What is around every page: where to go, who is here, what just happened.

import { Fragment, type FunctionComponent, type VNode } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import { reasonOf } from "./api/client";
import { OURS } from "./api/paths";
import type { Caller, Cluster, Privilege } from "./api/types";
import { Account } from "./pages/account";
import { AddHost } from "./pages/add-host";
import { Audit } from "./pages/audit";
import { Backup } from "./pages/backup";
import { Clusters } from "./pages/clusters";
import { HostDetails } from "./pages/host";
import { Hosts } from "./pages/hosts";
import { Images } from "./pages/images";
import { KeyDetails } from "./pages/key";
import { Keys } from "./pages/keys";
import { OverviewPage } from "./pages/overview";
import { People } from "./pages/people";
import { ProviderDetails } from "./pages/provider";
import { Providers } from "./pages/providers";
import { Report } from "./pages/report";
import { Roles } from "./pages/roles";
import { Servers } from "./pages/servers";
import { Software } from "./pages/software";
import { Tasks } from "./pages/tasks";
import { Trust } from "./pages/trust";
import shield from "./shield.svg";
import { useLive } from "./state/live";
import { useReading } from "./state/reading";
import { linkTo, useRoute } from "./state/route";
import { type Site, SiteContext, useSite } from "./state/site";
import { Select } from "./ui/fields";
import { Icon, type IconName } from "./ui/icon";
import { Page, Shown } from "./ui/layout";

const TOLD_MS = 8000;

interface Entry {
  page: string;
  title: string;
  /** A page without an icon is not in the menu, and `under` names the entry that stands for it. */
  icon?: IconName;
  under?: string;
  /** The menu groups entries under this heading. */
  section?: string;
  needs?: Privilege;
  All: FunctionComponent;
  /** For ?name=. */
  One?: FunctionComponent<{ name: string }>;
  isOfAuthority?: boolean;
  /** It uses nothing of the list of clusters, and does not wait for it. */
  standsAlone?: boolean;
}

const PAGES: Entry[] = [
  {
    page: "overview",
    title: "Overview",
    icon: "gauge",
    needs: "Custos.ReadInventory",
    All: OverviewPage,
    standsAlone: true,
  },
  {
    page: "hosts",
    title: "Hosts",
    icon: "server",
    needs: "TrustedAdmin.ReadTrustedHosts",
    All: Hosts,
    One: HostDetails,
    standsAlone: true,
  },
  { page: "add-host", title: "Add a host", under: "hosts", needs: "Custos.ManageInventory", All: AddHost },
  {
    page: "keys",
    title: "Keys",
    icon: "key",
    needs: "TrustedAdmin.ReadKMSTrust",
    All: Keys,
    One: KeyDetails,
    isOfAuthority: true,
  },
  {
    page: "providers",
    title: "Key providers",
    icon: "lock",
    section: "Policy",
    needs: "TrustedAdmin.ReadKMSTrust",
    All: Providers,
    One: ProviderDetails,
    isOfAuthority: true,
  },
  {
    page: "images",
    title: "Images",
    icon: "layers",
    section: "Policy",
    needs: "TrustedAdmin.RetrieveHostMetadata",
    All: Images,
    isOfAuthority: true,
  },
  {
    page: "software",
    title: "Software",
    icon: "check",
    section: "Policy",
    needs: "TrustedAdmin.ReadTrustedHosts",
    All: Software,
    isOfAuthority: true,
  },
  {
    page: "trust",
    title: "TPMs",
    icon: "chip",
    section: "Policy",
    needs: "TrustedAdmin.RetrieveTPMHostCertificates",
    All: Trust,
    isOfAuthority: true,
  },
  {
    page: "audit",
    title: "Audit log",
    icon: "list",
    section: "Records",
    needs: "Custos.ReadAudit",
    All: Audit,
  },
  {
    page: "report",
    title: "Report",
    icon: "document",
    section: "Records",
    needs: "Custos.ReadAudit",
    All: Report,
  },
  { page: "tasks", title: "Tasks", icon: "clock", section: "Records", All: Tasks },
  {
    page: "servers",
    title: "Servers",
    icon: "network",
    section: "Site",
    needs: "Custos.ReadInventory",
    All: Servers,
  },
  {
    page: "clusters",
    title: "Clusters",
    under: "servers",
    section: "Site",
    needs: "Custos.ReadInventory",
    All: Clusters,
  },
  {
    page: "backup",
    title: "Backup",
    icon: "box",
    section: "Site",
    needs: "Custos.BackUp",
    All: Backup,
    isOfAuthority: true,
  },
  {
    page: "users",
    title: "People",
    icon: "person",
    section: "Site",
    needs: "Custos.ReadUsers",
    All: People,
  },
  { page: "roles", title: "Roles", under: "users", needs: "Custos.ReadUsers", All: Roles },
  { page: "account", title: "Your account", All: Account },
];

export function Frame({ caller, logOut }: { caller: Caller; logOut(): Promise<void> }): VNode {
  const { page, parameters } = useRoute();
  const may = (privilege: Privilege): boolean => caller.privileges.includes(privilege);
  const isConnected = useLive(may("Custos.ReadAudit"));
  const clusters = useReading<Cluster[]>(may("Custos.ReadInventory") && `${OURS}/clusters`);
  const [told, tell] = useState("");
  const [isMenuOpen, openMenu] = useState(false);
  useEffect(() => {
    const timer = setTimeout(() => tell(""), TOLD_MS);
    return () => clearTimeout(timer);
  }, [told]);

  const authorities = (clusters.value ?? []).filter((c) => c.type === "trust-authority").map((c) => c.id);
  const chosen = useRef("");
  chosen.current = parameters.authority || chosen.current || authorities[0] || "";
  const site: Site = {
    caller,
    may,
    parameters,
    tell,
    clusters: clusters.value ?? [],
    authority: chosen.current,
  };
  const offered = PAGES.filter(({ needs }) => !needs || may(needs));
  const here = offered.find((entry) => !page || entry.page === page);
  const scope = here?.standsAlone ? "" : site.authority;
  const content = <Content key={`${page}/${scope}/${parameters.name}`} of={here} />;
  return (
    <SiteContext.Provider value={site}>
      <div class="frame">
        <header class={isMenuOpen ? "open" : undefined}>
          <div class="heading">
            <p class="brand">
              <img src={shield} alt="" />
              Custos
            </p>
            <button
              type="button"
              class="only-narrow"
              aria-expanded={isMenuOpen}
              onClick={() => openMenu(!isMenuOpen)}
            >
              <Icon name="menu" /> Menu
            </button>
          </div>
          <Menu of={offered} current={here?.under ?? here?.page} close={() => openMenu(false)} />
          {authorities.length > 1 && (
            <Select
              label="Site"
              value={site.authority}
              options={authorities.map((id) => [id, id])}
              choose={(authority) => location.assign(linkTo(page, { authority }))}
            />
          )}
          <p class="caller row">
            <a href={linkTo("account")} onClick={() => openMenu(false)}>
              {caller.name}
              {caller.role && <small> ({caller.role})</small>}
            </a>
            {caller.session && (
              <button type="button" onClick={() => logOut().catch((error) => tell(reasonOf(error)))}>
                Log out
              </button>
            )}
          </p>
        </header>
        <main class="stack">
          {!isConnected && (
            <p class="notice warning" role="alert">
              Live updates are interrupted. Reconnecting…
            </p>
          )}
          {may("Custos.ReadInventory") && !clusters.value && !here?.standsAlone ? (
            <Shown of={clusters}>{() => null}</Shown>
          ) : (
            content
          )}
          <output>{told && <p>{told}</p>}</output>
        </main>
      </div>
    </SiteContext.Provider>
  );
}

function Menu({ of, current, close }: { of: Entry[]; current?: string; close(): void }): VNode {
  return (
    <nav>
      {of.map(
        ({ page, title, icon, section }, index) =>
          icon && (
            <Fragment key={page}>
              {section !== of[index - 1]?.section && <small>{section}</small>}
              <a href={linkTo(page)} aria-current={page === current && "page"} onClick={close}>
                <Icon name={icon} />
                {title}
              </a>
            </Fragment>
          ),
      )}
    </nav>
  );
}

function Content({ of }: { of?: Entry }): VNode {
  const { authority, parameters, may } = useSite();
  if (!of)
    return (
      <Page title="No such page">
        <p>There is no such page, or your roles do not allow it. Choose one from the menu.</p>
      </Page>
    );
  if (of.isOfAuthority && !authority)
    return (
      <Page title={of.title}>
        <p>
          {may("Custos.ReadInventory") ? (
            <>
              Create a site first, with <code>custos init</code>.
            </>
          ) : (
            "To find the clusters, your roles need the privilege Custos.ReadInventory."
          )}
        </p>
      </Page>
    );
  return of.One && parameters.name ? <of.One name={parameters.name} /> : <of.All />;
}
