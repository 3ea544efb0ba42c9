import type { VNode } from "preact";
import { call, find } from "../api/client";
import { groupsPath, step } from "../api/paths";
import type { HostGroup } from "../api/types";
import { count, names } from "../logic/words";
import { useReading } from "../state/reading";
import { useSite } from "../state/site";
import { Action } from "../ui/action";
import { Field, textIn, textsIn } from "../ui/fields";
import { HostPicker } from "../ui/host-picker";
import { previewImpact } from "../ui/impact";
import { Card, Shown } from "../ui/layout";
import { Table } from "../ui/table";
import { MANAGE } from "./provider-connection";

const MEMBERS_SHOWN = 8;

const isPattern = (member: string): boolean => member.includes("*");
const membersIn = (form: FormData): { hosts: string[] } => ({
  hosts: [...new Set([...textsIn(form, "hosts"), ...names(textIn(form, "patterns"))])],
});

export function HostGroups(): VNode {
  const { authority } = useSite();
  const path = groupsPath(authority);
  const groups = useReading<HostGroup[]>(path);
  const preview = (name: string, form: FormData): Promise<VNode> =>
    previewImpact(authority, { kind: "host-groups", name, object: membersIn(form) });
  async function previewNew(form: FormData): Promise<VNode> {
    const name = textIn(form, "name");
    if (await find(`${path}/${step(name)}`))
      throw new Error("There is a group of that name. Choose another.");
    return preview(name, form);
  }
  return (
    <Card
      title="Host groups"
      actions={
        <Action
          label="Create group"
          needs={MANAGE}
          preview={previewNew}
          run={(form) => call("POST", path, { name: textIn(form, "name"), ...membersIn(form) })}
          done="Created the group."
        >
          <Field name="name" label="Name" />
          <MemberFields of={[]} />
        </Action>
      }
    >
      <Shown of={groups}>
        {(rows) => (
          <Table
            compact
            rows={rows}
            id={(group) => group.name}
            empty="There is none yet. With a group, several rules can name the same hosts."
            columns={{
              Group: (group) => group.name,
              Details: ({ hosts, description }) => (
                <>
                  {hosts.slice(0, MEMBERS_SHOWN).join(", ") || "no hosts"}
                  {hosts.length > MEMBERS_SHOWN && ` and ${count(hosts.length - MEMBERS_SHOWN, "other")}`}
                  <small>{description}</small>
                </>
              ),
              Actions: ({ name, hosts }) => (
                <>
                  <Action
                    label="Set hosts"
                    title={`Set the hosts of ${name}`}
                    needs={MANAGE}
                    preview={(form) => preview(name, form)}
                    run={(form) => call("PATCH", `${path}/${step(name)}`, membersIn(form))}
                    done={`Saved the group ${name}.`}
                  >
                    <MemberFields of={hosts} />
                  </Action>
                  <Action
                    label="Delete"
                    title={`Delete the group ${name}?`}
                    tone="danger"
                    needs={MANAGE}
                    preview={() => previewImpact(authority, { kind: "host-groups", name })}
                    run={() => call("DELETE", `${path}/${step(name)}`)}
                    done={`Deleted the group ${name}.`}
                  >
                    <p>Keys that the group owns will not open until a group of this name exists again.</p>
                  </Action>
                </>
              ),
            }}
          />
        )}
      </Shown>
    </Card>
  );
}

function MemberFields({ of }: { of: string[] }): VNode {
  return (
    <>
      <HostPicker name="hosts" label="Hosts" chosen={of.filter((one) => !isPattern(one))} />
      <Field
        name="patterns"
        label="Host patterns"
        initial={of.filter(isPattern).join(", ")}
        hint="For example web-*"
        optional
      />
    </>
  );
}
