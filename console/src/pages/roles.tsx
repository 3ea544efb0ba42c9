import type { VNode } from "preact";
import { call } from "../api/client";
import { OURS, step } from "../api/paths";
import { roleWord } from "../logic/people";
import { count } from "../logic/words";
import { useReading } from "../state/reading";
import { Action } from "../ui/action";
import { NewPassword } from "../ui/credentials";
import { Choices, Field, textIn } from "../ui/fields";
import { Card, Page, Shown } from "../ui/layout";
import { Table } from "../ui/table";

const MANAGE = "Custos.ManageUsers";

interface DescribedPrivilege {
  name: string;
  description: string;
}

export interface Role {
  name: string;
  built_in: boolean;
  description?: string;
  privileges: string[];
}

export function Roles(): VNode {
  const roles = useReading<Role[]>(`${OURS}/roles`);
  const privileges = useReading<DescribedPrivilege[]>(`${OURS}/privileges`, { live: false });
  return (
    <Page
      title="Roles"
      lead="Most sites need only the three roles of an invitation. Programs that use vCenter's API may need their own."
      actions={<AddUser roles={(roles.value ?? []).map((one) => one.name)} />}
    >
      <Shown of={roles}>
        {(all) => <Shown of={privileges}>{(known) => <RoleList roles={all} known={known} />}</Shown>}
      </Shown>
    </Page>
  );
}

export const RoleChoices = ({ all, chosen }: { all: string[]; chosen?: string[] }): VNode => (
  <Choices name="roles" label="Roles" all={all} chosen={chosen} wordOf={roleWord} />
);

function AddUser({ roles }: { roles: string[] }): VNode | null {
  const add = (form: FormData): Promise<void> =>
    call("POST", `${OURS}/users`, {
      name: textIn(form, "name"),
      password: form.get("password"),
      roles: form.getAll("roles"),
    });
  if (roles.length === 0) return null;
  return (
    <Action
      label="Add user"
      title="Add a user with only a password"
      needs={MANAGE}
      run={add}
      done="Added the user, who is listed under People."
    >
      <Field name="name" label="Name" />
      <NewPassword />
      <RoleChoices all={roles} />
    </Action>
  );
}

function RoleList({ roles, known }: { roles: Role[]; known: DescribedPrivilege[] }): VNode {
  const privileges = known.map((one) => one.name);
  const descriptions = Object.fromEntries(known.map((one) => [one.name, one.description]));
  const pathOf = (name: string): string => `${OURS}/roles/${step(name)}`;
  const put = (name: string, form: FormData): Promise<void> =>
    call("PUT", pathOf(name), { privileges: form.getAll("privileges") });
  function add(form: FormData): Promise<void> {
    const name = textIn(form, "name");
    if (roles.some((r) => r.name === name)) throw new Error("There is a role of that name. Choose another.");
    return put(name, form);
  }
  return (
    <Card
      title="All roles"
      actions={
        <Action label="Add role" needs={MANAGE} run={add} done="Added the role.">
          <Field name="name" label="Name" />
          <Choices
            name="privileges"
            label="Privileges"
            all={privileges}
            descriptions={descriptions}
            chosen={["Custos.ReadInventory"]}
          />
        </Action>
      }
    >
      <Table
        rows={roles}
        id={(r) => r.name}
        columns={{
          Role: (r) => (
            <>
              {roleWord(r.name)} {roleWord(r.name) !== r.name && <small>{r.name}</small>}
            </>
          ),
          Privileges: (r) => (
            <details>
              <summary>{r.description || count(r.privileges.length, "privilege")}</summary>
              {r.privileges.map((one) => (
                <p key={one}>
                  {descriptions[one]} <small>{one}</small>
                </p>
              ))}
            </details>
          ),
          Actions: (r) =>
            !r.built_in && (
              <>
                <Action
                  label="Set privileges"
                  needs={MANAGE}
                  run={(form) => put(r.name, form)}
                  done={`Saved the privileges of ${r.name}.`}
                >
                  <Choices
                    name="privileges"
                    label={`Privileges of ${r.name}`}
                    all={privileges}
                    descriptions={descriptions}
                    chosen={r.privileges}
                  />
                </Action>
                <Action
                  label="Remove"
                  title={`Remove ${r.name}?`}
                  tone="danger"
                  needs={MANAGE}
                  run={() => call("DELETE", pathOf(r.name))}
                  done={`Removed ${r.name}.`}
                />
              </>
            ),
        }}
      />
    </Card>
  );
}
