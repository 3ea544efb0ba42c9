import type { VNode } from "preact";
import { OURS } from "../api/paths";
import type { Overview } from "../api/types";
import { useReading } from "../state/reading";
import { Command } from "../ui/download";
import { Card, Page, Shown } from "../ui/layout";
import { NodeDetails } from "./clusters";

/** These jobs need root on a server or a certificate for the nodes, which a browser does not have. */
const JOBS = {
  "Add or remove a server": {
    "Create a token:": "custos server token",
    "Then, as root on the new server:": "custos join TOKEN",
    "Remove a server that is lost or retired:": "custos server remove NAME",
  },
  "After a loss or theft": {
    "If only one server is left, as root on it:": "custos recover",
    "If all are lost, as root on a new one:": "custos restore BACKUP",
    "If one was stolen, remove it and replace the site's keys:": "custos cluster rekey",
  },
};

export function Servers(): VNode {
  const overview = useReading<Overview>(`${OURS}/overview?hosts=false`);
  return (
    <Page
      title="Servers"
      actions={
        <a class="button" href="#/clusters">
          Advanced
        </a>
      }
    >
      <Shown of={overview}>
        {({ trust_authority }) =>
          trust_authority.length === 0 ? (
            <p class="empty">
              To set up a site, run <code>custos init</code> as root on its first server.
            </p>
          ) : (
            trust_authority.map((one) => (
              <Card key={one.cluster} title={`Servers of ${one.cluster}`}>
                <NodeDetails of={one} />
              </Card>
            ))
          )
        }
      </Shown>
      <div class="columns">
        {Object.entries(JOBS).map(([title, steps]) => (
          <Card key={title} title={title}>
            {Object.entries(steps).map(([purpose, command]) => (
              <div key={command} class="field">
                <p>{purpose}</p>
                <Command text={command} />
              </div>
            ))}
          </Card>
        ))}
      </div>
    </Page>
  );
}
