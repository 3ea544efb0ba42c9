// Where the user is: "#/hosts?state=refused". All that chooses a view is in it, so that it can be passed on.

import { useEffect, useState } from "preact/hooks";
import { type Parameters, query } from "../api/paths";

export interface Route {
  page: string;
  parameters: Record<string, string | undefined>;
}

function current(): Route {
  const [page = "", rest] = location.hash.replace(/^#\/?/, "").split("?");
  return { page, parameters: Object.fromEntries(new URLSearchParams(rest)) };
}

export const linkTo = (page: string, parameters: Parameters = {}): string => `#/${page}${query(parameters)}`;

/** This page with other parameters. */
export const linkWith = (changed: Parameters): string =>
  linkTo(current().page, { ...current().parameters, ...changed });

/** Changes the filters of this page without a new entry in the browser's history, and shows their first page. */
export const filterBy = (changed: Parameters): void =>
  location.replace(linkWith({ ...changed, offset: "", after: "" }));

export function useRoute(): Route {
  const [route, setRoute] = useState(current);
  useEffect(() => {
    const follow = (): void => setRoute(current());
    follow();
    addEventListener("hashchange", follow);
    return () => removeEventListener("hashchange", follow);
  }, []);
  return route;
}
