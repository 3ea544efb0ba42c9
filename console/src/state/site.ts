// What every page knows.

import { createContext } from "preact";
import { useContext } from "preact/hooks";
import type { Caller, Cluster, Privilege } from "../api/types";
import type { Route } from "./route";

export interface Site {
  caller: Caller;
  may(privilege: Privilege): boolean;
  parameters: Route["parameters"];
  clusters: Cluster[];
  /** The trust authority cluster that pages are about; empty: there is none. */
  authority: string;
  /** Tells the user what came of a change. */
  tell(outcome: string): void;
}

export const SiteContext = createContext<Site | null>(null);

export function useSite(): Site {
  const site = useContext(SiteContext);
  if (!site) throw new Error("a page is shown outside of the frame");
  return site;
}
