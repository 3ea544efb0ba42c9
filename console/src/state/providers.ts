import { ourAuthorityPath } from "../api/paths";
import type { StoredProvider } from "../api/types";
import { type Reading, useReading } from "./reading";
import { useSite } from "./site";

export const storedProvidersPath = (authority: string): string =>
  `${ourAuthorityPath(authority)}/configuration/key-providers`;

/** Returns the providers as the nodes store them, which asks no key server. */
export function useStoredProviders(): Reading<StoredProvider[]> {
  const { authority, may } = useSite();
  return useReading(may("TrustedAdmin.ReadKMSTrust") && storedProvidersPath(authority));
}
