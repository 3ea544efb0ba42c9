import type { VNode } from "preact";
import { call } from "../api/client";
import { ourAuthorityPath, query, step } from "../api/paths";
import { type ForeignFile, rowsOf, type SoftwarePage } from "../logic/software";
import { count } from "../logic/words";
import { useReading } from "../state/reading";
import { linkTo, linkWith, useRoute } from "../state/route";
import { useSite } from "../state/site";
import { Action } from "../ui/action";
import { Field, textIn } from "../ui/fields";
import { Card, Page, Shown, Warnings } from "../ui/layout";
import { Table } from "../ui/table";

const HOSTS_AT_ONCE = 1000;
const DIGITS_SHOWN = 12;

export function Software(): VNode {
  const { authority } = useSite();
  const after = useRoute().parameters.after;
  const page = useReading<SoftwarePage>(
    `${ourAuthorityPath(authority)}/software/hosts${query({ after, limit: HOSTS_AT_ONCE })}`,
  );
  return (
    <Page
      title="Software"
      lead="The programs and libraries that hosts have loaded and that you do not trust."
    >
      <Card title="Foreign files">
        <Shown of={page}>{(found) => <ForeignFiles page={found} />}</Shown>
      </Card>
    </Page>
  );
}

function ForeignFiles({ page }: { page: SoftwarePage }): VNode {
  if (!page.is_used)
    return (
      <p class="empty">
        The site trusts no software yet, so it judges none. Begin with <code>custos software trust</code>.
      </p>
    );
  const inState = (state: string): number => page.hosts.filter((one) => one.software.state === state).length;
  return (
    <>
      <Warnings
        of={page.missing.map((node) => `Files may be missing, because a server did not report: ${node}`)}
      />
      <p>
        Of {count(page.hosts.length, "host")} on this page, {inState("packaged")} had loaded only trusted
        software at the last attestation. Not measuring: {inState("off")}.
      </p>
      <Table
        rows={page.hosts.flatMap(rowsOf)}
        id={({ host, file, why }) => `${host} ${file?.sha256} ${file?.path} ${why}`}
        columns={{
          Host: ({ host }) => <a href={linkTo("hosts", { name: host })}>{host}</a>,
          File: ({ file }) =>
            file && (
              <>
                {file.path}
                <small>{file.sha256?.slice(0, DIGITS_SHOWN)}</small>
              </>
            ),
          Why: ({ why }) => why,
          Actions: ({ file }) => file?.sha256 && <Allow file={file} digest={file.sha256} />,
        }}
      />
      {page.next && <a href={linkWith({ after: page.next })}>Next hosts</a>}
    </>
  );
}

function Allow({ file, digest }: { file: ForeignFile; digest: string }): VNode {
  const { authority } = useSite();
  const path = `${ourAuthorityPath(authority)}/configuration/software-allowances/${step(digest)}`;
  return (
    <Action
      label="Allow"
      title="Allow this file on all hosts?"
      needs="TrustedAdmin.ConfigureHostMetadata"
      run={(form) => call("PUT", path, { path: file.path, reason: textIn(form, "reason") })}
      done="Allowed the file."
    >
      <p>
        The host calls it {file.path}. Compare its SHA-256 digest with a copy that you trust:{" "}
        <code>{digest}</code>
      </p>
      <Field name="reason" label="Reason" optional />
    </Action>
  );
}
