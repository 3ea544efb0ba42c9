// Host states and key releases over time.

import type { VNode } from "preact";
import { useEffect, useState } from "preact/hooks";
import { OURS } from "../api/paths";
import { sum } from "../logic/chart";
import { useReading } from "../state/reading";
import { filterBy } from "../state/route";
import { useSite } from "../state/site";
import { Chart } from "../ui/chart";
import { Select } from "../ui/fields";
import { Card, Shown } from "../ui/layout";

const HOUR_S = 3600;
const REST_MS = 30_000;
const PERIODS = Object.entries({
  1: "Last hour",
  6: "Last 6 hours",
  24: "Last 24 hours",
  168: "Last 7 days",
});

interface Series {
  from: number;
  to: number;
  hosts: { step_s: number; points: { at: number; states: Record<string, number> }[] };
  keys: { step_s: number; complete: boolean; points: { at: number; released: number; refused: number }[] };
}

export function History(): VNode {
  // On the scale of a day, the first minutes of a new site would be a hairline.
  const [isNewSite, setNewSite] = useState(false);
  const { hours = isNewSite ? "1" : "24" } = useSite().parameters;
  const history = useReading<Series>(`${OURS}/history?hours=${Number(hours)}`, { restMs: REST_MS });
  useEffect(() => {
    const { from = 0, to = 0, hosts } = history.value ?? {};
    if (to - from > HOUR_S && hosts?.points.every(({ at }) => to - at < HOUR_S)) setNewSite(true);
  }, [history.value]);
  return (
    <Card
      title="History"
      actions={
        <Select label="Period" value={hours} options={PERIODS} choose={(one) => filterBy({ hours: one })} />
      }
    >
      <Shown of={history}>
        {(series) => (
          <div class="columns charts">
            <HostStates {...series} />
            <KeyReleases {...series} />
          </div>
        )}
      </Shown>
    </Card>
  );
}

function HostStates({ from, to, hosts }: Series): VNode {
  const seen = new Set(["refused", ...hosts.points.flatMap((one) => Object.keys(one.states))]);
  seen.delete("attested");
  return (
    <div class="stack">
      <h3>Host states</h3>
      <Chart
        title="Host states"
        {...{ from, to, stepS: hosts.step_s }}
        samples={hosts.points.map(({ at, states }) => ({ at, values: states }))}
        series={[...seen, "attested"]}
        summary={["Now", hosts.points.at(-1)?.states ?? {}]}
      />
    </div>
  );
}

function KeyReleases({ from, to, keys }: Series): VNode {
  const total = (name: "released" | "refused"): number => sum(keys.points.map((one) => one[name]));
  return (
    <div class="stack">
      <h3>Key releases</h3>
      <Chart
        title="Key releases"
        {...{ from, to, stepS: keys.step_s }}
        samples={keys.points.map(({ at, ...values }) => ({ at, values }))}
        series={["refused", "released"]}
        summary={[
          keys.complete ? "In all" : "At least",
          { released: total("released"), refused: total("refused") },
        ]}
      />
    </div>
  );
}
