// Answers that several pages read, as far as they read them. Times as numbers are unix seconds.

export interface Message {
  default_message: string;
}

export type Privilege =
  | `TrustedAdmin.${"ManageKMSTrust" | "ReadKMSTrust" | "ManageTrustedHosts" | "ReadTrustedHosts"}`
  | `TrustedAdmin.${"ConfigureHostMetadata" | "RetrieveHostMetadata"}`
  | `TrustedAdmin.${"ConfigureHostCertificates" | "RetrieveTPMHostCertificates"}`
  | `Custos.${"ReadInventory" | "ManageInventory" | "ReadAudit" | "ReadUsers" | "ManageUsers"}`;

export interface Caller {
  name: string;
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
  nodes: { node: string; answers: boolean; problem: string }[];
  key_providers?: { provider: string; health: string; detail: string }[];
  last_backup?: number;
}

export interface Overview {
  trust_authority: Authority[];
  certificates: { kind: string; name: string; ends: number; renew: string }[];
}

export interface Host {
  host: string;
  state: string;
  since: number;
  image: string;
  why: string;
  awaits_approval: boolean;
  cluster: string;
  authority: string;
}

export interface HostPage {
  hosts: Host[];
  matching: number;
  states: Record<string, number>;
  images: Record<string, number>;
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
    rotation?: { interval_days?: number };
    primary_keys?: { id: string; created: number; backed_up: boolean }[];
    next_client_certificate?: "requested" | "set";
  };
}

export interface Access {
  images: string[];
  hosts: string[];
  host_patterns?: string[];
  host_groups?: string[];
  machines?: string[];
  claims?: Record<string, unknown>;
}

export interface Address {
  hostname: string;
  port?: number;
}
