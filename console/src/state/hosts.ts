import { get } from "../api/client";
import { OURS, type Parameters, query } from "../api/paths";
import type { HostPage } from "../api/types";
import { type Reading, useReading } from "./reading";
import { useSite } from "./site";

/** Filtering and paging use the coordinator's last listing; updates have it make a new one. */
const LISTING_AGE_S_MAX = 20;
const PATIENCE_MS = 2000;

/** Returns nothing for a role that may not see hosts, or if nothing is wanted. */
export function useHosts(wanted: Parameters | false, pollMs?: number): Reading<HostPage> {
  const path = `${OURS}/hosts${query({ ...wanted, "patience-ms": PATIENCE_MS })}`;
  return useReading(useSite().may("TrustedAdmin.ReadTrustedHosts") && wanted && path, {
    read: (_, isUpdate) => get<HostPage>(isUpdate ? path : `${path}&max-age-s=${LISTING_AGE_S_MAX}`),
    pollMs,
  });
}
