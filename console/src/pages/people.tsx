import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { call } from "../api/client";
import { OURS, query, step } from "../api/paths";
import { type Login, type Person, peopleOf, roleWord, type User } from "../logic/people";
import { useReading } from "../state/reading";
import { useSite } from "../state/site";
import { Action } from "../ui/action";
import { NewPassword } from "../ui/credentials";
import { Card, Page, Shown, Warnings } from "../ui/layout";
import { RowMenu } from "../ui/row-menu";
import { Table } from "../ui/table";
import { type Invitation, InvitationSteps, Invite } from "./invitation";
import { type Role, RoleChoices } from "./roles";
import { LoginPolicy, SecondFactor } from "./second-factor";
import { SignInProvider } from "./sign-in-provider";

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
            Custom roles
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
                <SignInProvider />
                <LoginPolicy users={rows} />
              </>
            )}
          </Shown>
        )}
      </Shown>
    </Page>
  );
}

const accessOf = ({ login, user }: Person): string =>
  [
    login && !(login.has_all_keys && login.keys?.length === 0) && "command line",
    user && (user.has_second_factor ? "password and code" : "password"),
  ]
    .filter(Boolean)
    .join(", ") || "nothing. Invite them again";

function Accounts({ users, roles }: { users: User[]; roles: string[] }): VNode {
  const { authority: cluster, may } = useSite();
  const logins = useReading<Login[]>(`${OURS}/administrators${query({ cluster })}`);
  const [warnings, warn] = useState<string[]>([]);
  async function remove({ name, login }: Person): Promise<void> {
    if (!login) return call("DELETE", `${OURS}/users/${step(name)}`);
    const path = `${OURS}/administrators/${step(name)}${query({ cluster, report: "true" })}`;
    warn((await call<{ warnings: string[] }>("DELETE", path)).warnings);
  }
  return (
    <Card title="Who has access">
      <Warnings of={warnings} />
      <Shown of={logins}>{() => null}</Shown>
      <Table
        compact
        rows={peopleOf(logins.value ?? [], users)}
        id={(one) => `${one.name}/${!!one.login}`}
        columns={{
          Name: (one) => <b>{one.name}</b>,
          Role: (one) => one.login?.role ?? one.user?.roles.map(roleWord).join(", "),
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
                  <p>{one.name} loses all access at once.</p>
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
          <RoleChoices all={roles} chosen={user.roles} />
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
