// The verdicts on hosts' software in words.

export interface ForeignFile {
  path: string;
  sha256?: string;
  why: string;
  package?: string;
  version?: string;
}

export interface SoftwareHost {
  host: string;
  software: { state: string; reason?: string; files?: ForeignFile[]; more_files?: number };
  at: number;
  measured_at?: number;
  earlier_files?: ForeignFile[];
}

export interface SoftwarePage {
  hosts: SoftwareHost[];
  next: string;
  missing: string[];
  is_used: boolean;
}

export interface SoftwareRow {
  host: string;
  file?: ForeignFile;
  why: string;
}

const REASONS: Record<string, string> = {
  "no-policy": "It did not begin to measure before its first program ran.",
  "wrong-log": "Its TPM does not confirm its log.",
  "unchecked-boot": "Its image does not check the kernel, its arguments or the initrd.",
  "rules-changed": "It has not attested since the trusted software changed.",
  "no-log": "It has attested without its log.",
  "not-attested": "It is not attested.",
  booting: "It is still in its initramfs.",
};

function whyForeign(file: ForeignFile): string {
  const name = `${file.package} ${file.version}`;
  const reasons: Record<string, string> = {
    differs: `It differs from ${name}.`,
    banned: `It is from ${name}, which is banned.`,
    untrusted: `It is from ${name}, whose source is not trusted.`,
    violation: "It was open for writing while in use. Only a reboot clears this.",
  };
  return reasons[file.why] ?? "It is in no known package.";
}

/** Returns a row for each foreign file of a host, and one if nothing can be concluded from its log. */
export function rowsOf({ host, software, measured_at, earlier_files = [] }: SoftwareHost): SoftwareRow[] {
  const { state, reason = "", files = [], more_files } = software;
  const rows: SoftwareRow[] = files.map((file) => ({ host, file, why: whyForeign(file) }));
  if (more_files) rows.push({ host, why: `It has loaded foreign files ${more_files} more times.` });
  if (state === "off" && measured_at) rows.push({ host, why: "It no longer measures its software." });
  if (!["packaged", "foreign", "off"].includes(state))
    rows.push({ host, why: REASONS[reason] ?? "Its software is unknown." });
  for (const file of earlier_files)
    rows.push({ host, file, why: `${whyForeign(file)} It ran in an earlier boot.` });
  return rows;
}
