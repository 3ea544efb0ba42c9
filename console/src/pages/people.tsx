import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { call } from "../api/client";
import { OURS, query, step } from "../api/paths";
import { type Login, type Person, peopleOf, type User } from "../logic/people";
import { useReading } from "../state/reading";
import { useSite } from "../state/site";
import { Action } from "../ui/action";
import { Choices, Field, textIn } from "../ui/fields";
import { Card, Page, Shown, Warnings } from "../ui/layout";
import { RowMenu } from "../ui/row-menu";
import { Table } from "../ui/table";
import { type Invitation, InvitationSteps, Invite } from "./invitation";
import type { Role } from "./roles";
import { LoginPolicy, SecondFactor } from "./second-factor";

const MANAGE = "Custos.ManageUsers";

export function People(): VNode {
  const roles = useReading<Role[]>(`${OURS}/roles`);
  const users = useReading<User[]>(`${OURS}/users`);
  const [invitation, invite] = useState<Invitation | undefined>();
  return (
    <Page
      title="People"
      actions={
        <>
          <a class="button" href="#/roles">
            Roles
          </a>
          <Invite created={invite} />
        </>
      }
    >
      {invitation && <InvitationSteps {...invitation} />}
      <Shown of={roles}>
        {(all) => (
          <Shown of={users}>
            {(rows) => (
              <>
                <Accounts users={rows} roles={all.map((r) => r.name)} />
                <LoginPolicy users={rows} />
              </>
            )}
          </Shown>
        )}
      </Shown>
    </Page>
  );
}

const NewPassword = (): VNode => (
  <Field name="password" label="Password" type="password" autocomplete="new-password" />
);

const accessOf = ({ login, user }: Person): string =>
  [login && "command line", user && (user.has_second_factor ? "password and code" : "password")]
    .filter(Boolean)
    .join(", ");

function Accounts({ users, roles }: { users: User[]; roles: string[] }): VNode {
  const { authority: cluster, may } = useSite();
  const logins = useReading<Login[]>(`${OURS}/administrators${query({ cluster })}`);
  const [warnings, warn] = useState<string[]>([]);
  const add = (form: FormData): Promise<void> =>
    call("POST", `${OURS}/users`, {
      name: textIn(form, "name"),
      password: form.get("password"),
      roles: form.getAll("roles"),
    });
  async function remove({ name, login }: Person): Promise<void> {
    if (!login) return call("DELETE", `${OURS}/users/${step(name)}`);
    const path = `${OURS}/administrators/${step(name)}${query({ cluster, report: "true" })}`;
    warn((await call<{ warnings: string[] }>("DELETE", path)).warnings);
  }
  return (
    <Card
      title="Who has access"
      actions={
        <Action
          label="Add user"
          title="Add a user with only a password"
          needs={MANAGE}
          run={add}
          done="Added the user."
        >
          <Field name="name" label="Name" />
          <NewPassword />
          <Choices name="roles" label="Roles" all={roles} />
        </Action>
      }
    >
      <Warnings of={warnings} />
      <Shown of={logins}>{() => null}</Shown>
      <Table
        compact
        rows={peopleOf(logins.value ?? [], users)}
        id={(one) => `${one.name}/${!!one.login}`}
        columns={{
          Name: (one) => <b>{one.name}</b>,
          Role: (one) => one.login?.role ?? one.user?.roles.join(", "),
          "Logs in with": (one) => <span class="muted">{accessOf(one)}</span>,
          Actions: (one) =>
            may(MANAGE) && (
              <RowMenu label={`Actions for ${one.name}`}>
                {one.user && <UserActions user={one.user} roles={roles} />}
                <Action
                  label="Remove"
                  title={`Remove ${one.name}?`}
                  tone="danger"
                  needs={MANAGE}
                  run={() => remove(one)}
                  done={`Removed ${one.name}.`}
                >
                  <p>
                    {one.name} loses access at once ({accessOf(one)}).
                  </p>
                </Action>
              </RowMenu>
            ),
        }}
      />
    </Card>
  );
}

function UserActions({ user, roles }: { user: User; roles: string[] }): VNode {
  const path = `${OURS}/users/${step(user.name)}`;
  const ends = `The sessions of ${user.name} end at once.`;
  return (
    <>
      {!user.has_login && (
        <Action
          label="Set roles"
          needs={MANAGE}
          run={(form) => call("PUT", `${path}/roles`, { roles: form.getAll("roles") })}
          done={`Saved the roles of ${user.name}.`}
        >
          <Choices name="roles" label="Roles" all={roles} chosen={user.roles} />
          <p>{ends}</p>
        </Action>
      )}
      <Action
        label="Set password"
        needs={MANAGE}
        run={(form) => call("PUT", `${path}/password`, { password: form.get("password") })}
        done={`Saved the password of ${user.name}.`}
      >
        <NewPassword />
        <p>{ends}</p>
      </Action>
      <SecondFactor user={user} />
    </>
  );
}
