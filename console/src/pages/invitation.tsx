import type { VNode } from "preact";
import { call } from "../api/client";
import { OURS, query } from "../api/paths";
import { shellWord } from "../logic/untrusted";
import { useSite } from "../state/site";
import { Action } from "../ui/action";
import { Command } from "../ui/download";
import { Choice, Field, textIn } from "../ui/fields";
import { Card, Warnings } from "../ui/layout";
import { Time } from "../ui/values";

const ROLES = Object.entries({
  auditor: "Auditor: reads everything except secrets",
  operator: "Operator: also approves boots and quarantines hosts",
  administrator: "Administrator: may do everything",
});

export interface Invitation {
  name: string;
  token: string;
  expires: string;
  warnings?: string[];
}

export function Invite({ created }: { created(invitation: Invitation): void }): VNode {
  const path = `${OURS}/login-tokens${query({ cluster: useSite().authority })}`;
  async function create(form: FormData): Promise<void> {
    const name = textIn(form, "name");
    const made = await call<Invitation>("POST", path, {
      name,
      role: textIn(form, "role"),
      url: textIn(form, "url"),
    });
    created({ ...made, name });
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
      <Choice name="role" label="Role" options={ROLES} />
      <Field
        name="url"
        label="Server address"
        initial={location.origin}
        hint="Your colleague must be able to reach this server at this address."
      />
    </Action>
  );
}

export function InvitationSteps({ name, token, expires, warnings = [] }: Invitation): VNode {
  return (
    <Card title={`Send this to ${name}`}>
      <Warnings of={warnings} />
      <Command text={`custos login ${shellWord(`custos_login_${token}`)}`} />
      <p>
        After that, <code>custos password</code> sets their password for this console.
      </p>
      <small>
        The token works once and expires <Time at={expires} />. Keep it secret. It is not shown again.
      </small>
    </Card>
  );
}
