import type { VNode } from "preact";
import { call } from "../api/client";
import { OURS, query } from "../api/paths";
import { ROLES } from "../logic/people";
import { shellWord } from "../logic/untrusted";
import { useSite } from "../state/site";
import { Action } from "../ui/action";
import { Command } from "../ui/download";
import { Choice, Field, textIn } from "../ui/fields";
import { Card, Warnings } from "../ui/layout";
import { Time } from "../ui/values";

export interface Invitation {
  name: string;
  token: string;
  url: string;
  expires: string;
  warnings?: string[];
}

export function Invite({ created }: { created(invitation: Invitation): void }): VNode {
  const path = `${OURS}/login-tokens${query({ cluster: useSite().authority })}`;
  async function create(form: FormData): Promise<void> {
    const name = textIn(form, "name");
    const url = textIn(form, "url").replace(/\/+$/, "");
    const made = await call<Invitation>("POST", path, {
      name,
      role: textIn(form, "role"),
      url,
    });
    created({ ...made, name, url });
  }
  return (
    <Action
      label="Invite"
      title="Invite a colleague"
      tone="primary"
      needs="Custos.ManageUsers"
      run={create}
      done="Created the invitation."
    >
      <Field name="name" label="Name" />
      <Choice name="role" label="Role" options={ROLES.map(({ word, may }) => [word, `${word}: ${may}`])} />
      <Field
        name="url"
        label="Server address"
        initial={location.origin}
        hint="Your colleague must be able to reach this server at this address."
      />
    </Action>
  );
}

export function InvitationSteps({ name, token, url, expires, warnings = [] }: Invitation): VNode {
  return (
    <Card title={`Send this to ${name}`}>
      <Warnings of={warnings} />
      <Command what="link" text={`${url}/#/invitation?token=custos_login_${token}`} />
      <p>With this link, {name} sets a password and a second factor, and needs only a browser.</p>
      <details>
        <summary>For the command line instead</summary>
        <Command text={`custos login ${shellWord(`custos_login_${token}`)}`} />
      </details>
      <small>
        The invitation works once and expires <Time at={expires} />. Keep it secret. It is not shown again.
      </small>
    </Card>
  );
}
