// Answers that several pages read, as far as they read them. Times as numbers are unix seconds.

export interface Message {
  default_message: string;
}

export type Privilege =
  | `TrustedAdmin.${"ManageKMSTrust" | "ReadKMSTrust" | "ManageTrustedHosts" | "ReadTrustedHosts"}`
  | `TrustedAdmin.${"ConfigureHostMetadata" | "RetrieveHostMetadata"}`
  | `TrustedAdmin.${"ConfigureHostCertificates" | "RetrieveTPMHostCertificates"}`
  | `Custos.${"ReadInventory" | "ManageInventory" | "ReadAudit" | "ReadUsers" | "ManageUsers" | "BackUp"}`
  | "Custos.ApproveHosts"
  | "Host.Tpm.Read";

export interface Caller {
  name: string;
  /** Administrator, operator or auditor, in lower case. It is empty for other privileges. */
  role: string;
  privileges: string[];
  /** False: known by a client certificate. */
  session: boolean;
}

export interface Cluster {
  id: string;
  type: "trusted" | "trust-authority";
}

export interface Authority {
  cluster: string;
  leader: string;
  nodes: { node: string; answers: boolean; problem: string; disk_free_percent?: number }[];
  key_providers?: { provider: string; health: string; detail: string }[];
  key_providers_unknown?: string;
  last_backup?: number;
}

/** `hosts` has the first names of `count` hosts. */
export interface SomeHosts {
  count: number;
  hosts: string[];
}

/** A rule names something that does not exist. */
export interface Unmatched {
  kind?: string;
  object: string;
  message: string;
}

export interface Overview {
  trust_authority: Authority[];
  certificates: { kind: string; name: string; ends: number; renew: string }[];
  findings: Finding[];
  daily_backups?: DailyBackups;
}

export interface DailyBackups {
  are_on: boolean;
  /** The last backup of each server. */
  nights: { server: string; at: number; is_stored: boolean; is_awaited: boolean; problem: string }[];
  destination?: string;
  last_copy?: number;
  last_rehearsal?: {
    at: number;
    by: string;
    backup_created: number;
    opened: number;
    failed: number;
    not_tried: number;
    is_remote: boolean;
    has_passed: boolean;
    problem: string;
  };
}

/** One thing that the coordinator has found wrong with the site, or could not check. */
export interface Finding {
  code: string;
  severity: "critical" | "warning" | "unknown" | "notice";
  topic: string;
  cluster?: string;
  provider?: string;
  message: string;
  remedy: string;
}

/** The facts of a changed boot, which the coordinator sends beside the sentence that describes it. */
export interface ChangeFacts {
  /** The reason why a routine update would not explain the change, if it would not. */
  unusual?: string;
  /** These are set if an approval moves the host to another image. */
  from_image?: string;
  to_image?: string;
}

/** One part of a boot. The TPM always proves the digest, and the label only if `proven` is set. */
export interface Fact {
  digest: string;
  label: string;
  proven: boolean;
}

export interface BootFacts {
  facts: (Fact & { kind: string })[];
}

/** Who has quarantined a host or rejected its boot, when and why. */
export interface Decision {
  by: string;
  since: number;
  reason: string;
}

/** Everything about one host. */
export interface HostFacts {
  model?: string;
  address?: string;
  boot?: BootFacts;
  is_boot_accepted?: boolean;
  own_boot: boolean;
  boots: {
    first_seen: number;
    last_seen: number;
    image: string;
    image_version: string;
    boot?: BootFacts;
    summary: string;
  }[];
  volumes?: { name: string; key: string }[];
  warnings: string[];
}

/** What the approval of a host's waiting boot would grant. */
export interface Question {
  host: string;
  image?: string;
  image_name?: string;
  boot?: string;
  change?: string;
  last_image?: string;
  unsure_nodes?: string[];
  later_image?: string;
  /** The providers that the host would gain. This is missing if they are unknown. */
  gains?: string[];
  rejected?: Decision;
  other_rejected?: Decision;
  problem?: string;
  needs_administrator?: string;
}

export interface Host {
  host: string;
  state: string;
  since: number;
  image: string;
  why: string;
  awaits_approval: boolean;
  /** The check that refused the host, if any. */
  check?: string;
  /** This describes how a refused boot differs from its image, and ends with a digest of that. */
  change?: string;
  change_facts?: ChangeFacts;
  /** The same for an announced boot that waits for approval. */
  next_boot?: string;
  next_boot_facts?: ChangeFacts;
  firmware?: string;
  kernel?: Fact;
  /** The boot is accepted for this host alone, and its arguments may differ from those of its image. */
  own_boot?: boolean;
  arguments?: { before?: string; after?: string };
  claims_arguments?: boolean;
  quarantine?: Decision;
  rejection?: Decision;
  cluster: string;
  authority: string;
}

export interface HostPage {
  hosts: Host[];
  matching: number;
  states: Record<string, number>;
  images: Record<string, number>;
  kernels?: Record<string, number>;
  /** The filter by a fact could not judge so many hosts, or compared a label that they only claim. */
  unknown_boots?: number;
  claimed_boots?: number;
  details: string[];
}

export interface BootEvent {
  outcome: "matched" | "unexpected" | "missing";
  type: string;
  digest: string;
  hint: string;
  /** Nodes of the first release do not tell it. */
  part?: string;
}

export interface ExplainedPcr {
  pcr: number;
  verdict: "matches" | "differs" | "ignored" | "log-differs" | "not-quoted";
  change?: string;
  events?: BootEvent[];
  events_left_out?: number;
}

export interface Provider {
  master_key_id: string;
  key_server: { kmip_server: { servers: { name: string; address: Address }[]; username?: string } };
  status: {
    health: string;
    details: Message[];
    servers: { name: string; health: string; details: Message[] }[];
  };
  custos: {
    type: "kmip" | "native";
    access: Access;
    owners?: { new_keys?: string };
    rotation?: { interval_days?: number };
    primary_keys?: PrimaryKey[];
    next_client_certificate?: "requested" | "set";
  };
}

export interface PrimaryKey {
  id: string;
  created: number;
  backed_up?: boolean;
}

export interface StoredProvider {
  name: string;
  object: { type?: string; access?: Access; primary_keys?: PrimaryKey[] };
}

export interface HostGroup {
  name: string;
  hosts: string[];
  description?: string;
}

/** The register has one entry for each key and host. Its times are in RFC 3339. */
export interface KeyEntry {
  id: string;
  host: string;
  kind: string;
  name: string;
  file: string;
  owner: string;
  provider: string;
  primary_key: string;
  current: boolean;
  made?: string;
  made_by?: string;
  last_opened?: string;
  last_opened_by?: string;
  opened_here?: string;
  last_seen: string;
  revoked?: { at: string; by: string; reason: string };
  ciphertext?: string;
  context?: string;
}

export interface KeyPage {
  entries: KeyEntry[];
  next?: string;
  total: number;
  kinds: Record<string, number>;
  revoked: number;
  warnings: string[];
}

export interface Access {
  images?: string[];
  hosts?: string[];
  host_patterns?: string[];
  host_groups?: string[];
  machines?: string[];
  claims?: Record<string, string[]>;
}

export interface Address {
  hostname: string;
  port?: number;
}
