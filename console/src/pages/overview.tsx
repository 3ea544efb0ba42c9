import type { VNode } from "preact";
import { useEffect, useState } from "preact/hooks";
import { OURS } from "../api/paths";
import type { Authority, Finding, HostPage, Overview } from "../api/types";
import { currentFindings, expires, linkOf } from "../logic/findings";
import { count, number } from "../logic/words";
import { useHosts } from "../state/hosts";
import { useReading } from "../state/reading";
import { linkTo } from "../state/route";
import { useSite } from "../state/site";
import { Icon } from "../ui/icon";
import { Card, Page, Shown } from "../ui/layout";
import { State, Time } from "../ui/values";
import { nodeState } from "./clusters";
import { History } from "./history";

const CERTIFICATES_SHOWN = 3;
/** Asking more hosts than this is costly, so the full overview then rests between updates. */
const LIVE_FLEET_HOSTS = 100;
const FULL_REST_MS = 10_000;
/** For a fleet of this size the further calls are costly, and wait until the first view is on the screen. */
const LARGE_FLEET_HOSTS = 2000;
const SETTLING_MS = 500;

/** The coordinator's own certificates appear only as findings, when they are about to expire. */
const isListed = (one: Overview["certificates"][number]): boolean =>
  expires(one) && ![one.kind, one.name].some((word) => word.startsWith("coordinator"));

export function OverviewPage(): VNode {
  const { may } = useSite();
  const seesHosts = may("TrustedAdmin.ReadTrustedHosts");
  const quick = useReading<Overview>(`${OURS}/overview?hosts=false`);
  const hosts = useHosts({ limit: 0 });
  // Judging every host's keys and drawing the charts take longer, so they start after the first view.
  const hasFirstView = !!quick.value && (!!hosts.value || !!hosts.error || !seesHosts);
  const [isShown, setShown] = useState(false);
  useEffect(() => {
    if (!hasFirstView) return;
    const timer = setTimeout(
      () => setShown(true),
      (hosts.value?.matching ?? 0) > LARGE_FLEET_HOSTS ? SETTLING_MS : 0,
    );
    return () => clearTimeout(timer);
  }, [hasFirstView]);
  const restMs = (hosts.value?.matching ?? 0) > LIVE_FLEET_HOSTS ? FULL_REST_MS : 0;
  const full = useReading<Overview>(isShown && `${OURS}/overview`, { restMs });
  const error = quick.error ?? full.error;
  // "All right" is said only of what is known to be current.
  const isComplete = !error && !hosts.error && !!full.value;
  const found = currentFindings(quick.value?.findings ?? [], full.value?.findings);
  const advice = found.filter(({ severity }) => severity === "notice");
  return (
    <Page title="Overview">
      <Shown of={{ ...quick, error }}>
        {(all) => (
          <>
            {!quick.error && (
              <Answer found={found.filter((one) => !advice.includes(one))} isComplete={isComplete} />
            )}
            {seesHosts && (
              <section aria-label="Hosts">
                <Shown of={hosts}>{(page) => <HostCounts states={page.states} />}</Shown>
              </section>
            )}
            {isShown && may("Custos.ReadAudit") && <History />}
            <div class="columns">
              {all.trust_authority.map((one) => (
                <ClusterCard key={one.cluster} of={one} />
              ))}
              {may("TrustedAdmin.ReadKMSTrust") && <ProvidersCard of={all.trust_authority} />}
              <Card title="Certificates that expire next">
                <ul class="lines">
                  {!(full.value ?? all).certificates.some(isListed) && <li>None to watch.</li>}
                  {(full.value ?? all).certificates
                    .filter(isListed)
                    .slice(0, CERTIFICATES_SHOWN)
                    .map(({ name, kind, ends }) => (
                      <li key={`${kind}/${name}`} class="heading">
                        <span>
                          {name} <small>{kind}</small>
                        </span>
                        <Time at={ends} />
                      </li>
                    ))}
                </ul>
              </Card>
            </div>
            {advice.length > 0 && (
              <Card title="Advice">
                <FindingList of={advice} />
              </Card>
            )}
          </>
        )}
      </Shown>
    </Page>
  );
}

function ClusterCard({ of }: { of: Authority }): VNode {
  const isKnown = of.nodes.some((node) => node.answers);
  return (
    <Card title={`Servers of ${of.cluster}`}>
      <ul class="lines">
        {of.nodes.map((node) => (
          <li key={node.node} class="heading">
            {node.node} <State is={nodeState(node, of)} />
          </li>
        ))}
      </ul>
      <small>
        Last backup: <Time at={of.last_backup} otherwise={isKnown ? "never" : "unknown"} />
      </small>
    </Card>
  );
}

function ProvidersCard({ of }: { of: Authority[] }): VNode {
  const providers = of.flatMap(({ cluster, key_providers = [] }) =>
    key_providers.map((one) => ({ ...one, cluster })),
  );
  return (
    <Card title="Key providers">
      <ul class="lines">
        {providers.map(({ cluster, provider, health }) => (
          <li key={`${cluster}/${provider}`} class="heading">
            <a href={linkTo("providers", { authority: cluster, name: provider })}>{provider}</a>
            <State is={health} />
          </li>
        ))}
      </ul>
      {of.some((one) => one.key_providers_unknown) ? (
        <p class="empty">They are unknown, because no server has listed them.</p>
      ) : (
        providers.length === 0 && (
          <p class="empty">
            Hosts get their keys from a <a href="#/providers">key provider</a>. There is none yet.
          </p>
        )
      )}
    </Card>
  );
}

function Answer({ found, isComplete }: { found: Finding[]; isComplete: boolean }): VNode {
  if (found.length === 0)
    return isComplete ? (
      <h2 class="notice good row">
        <Icon name="check" /> Everything is all right
      </h2>
    ) : (
      <h2 class="notice">Not everything has been checked yet</h2>
    );
  return (
    <section class="card attention">
      <h2>
        {count(found.length, "thing")} {found.length === 1 ? "needs" : "need"} your attention
      </h2>
      <FindingList of={found} />
    </section>
  );
}

function FindingList({ of }: { of: Finding[] }): VNode {
  return (
    <ul class="lines">
      {of.map((one) => {
        const link = linkOf(one);
        return (
          <li key={one.message} class="heading" data-code={one.code}>
            <span>{one.message}</span>
            {link ? <a href={link.href}>{link.label}</a> : one.remedy && <code>{one.remedy}</code>}
          </li>
        );
      })}
    </ul>
  );
}

function HostCounts({ states }: Pick<HostPage, "states">): VNode {
  return (
    <div class="counts">
      {Object.entries({ attested: 0, refused: 0, quarantined: 0, away: 0, ...states }).map(([state, n]) => (
        <a key={state} class="card" href={linkTo("hosts", { state })}>
          <strong>{number(n)}</strong> {n > 0 ? <State is={state} /> : <span class="state">{state}</span>}
        </a>
      ))}
    </div>
  );
}
