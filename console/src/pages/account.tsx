// Each person's own page: how they log in, and where they are logged in.

import type { VNode } from "preact";
import { ApiError, call, passwordHeader, problemOf } from "../api/client";
import { OURS, step } from "../api/paths";
import { browserName, ROLES } from "../logic/people";
import { useReading } from "../state/reading";
import { useSite } from "../state/site";
import { Action } from "../ui/action";
import { codeIn, NewFactor, NewPassword, newPasswordIn } from "../ui/credentials";
import { Field, textIn } from "../ui/fields";
import { Card, Facts, Page, Shown } from "../ui/layout";
import { Table } from "../ui/table";
import { Time } from "../ui/values";

const PATH = `${OURS}/account`;

interface Session {
  id: string;
  address: string;
  browser: string;
  created_time: string;
  last_accessed_time: string;
  is_current: boolean;
}

interface OwnAccount {
  has_password: boolean;
  has_second_factor: boolean;
  is_from_provider: boolean;
  sessions: Session[];
}

function wayIn({ is_from_provider, has_password, has_second_factor }: OwnAccount): string {
  if (is_from_provider) return "your organisation's sign-in, whose groups decide your role";
  if (!has_password) return "a certificate. For a password, run custos password";
  return has_second_factor ? "a password and a code" : "a password";
}

export function Account(): VNode {
  const { caller } = useSite();
  const account = useReading<OwnAccount>(PATH);
  const role = ROLES.find((one) => one.word === caller.role);
  return (
    <Page title="Your account">
      <Shown of={account}>
        {(own) => (
          <>
            <Card
              title="Login"
              actions={own.has_password && <Credentials hasFactor={own.has_second_factor} />}
            >
              <Facts
                of={{
                  Name: caller.name,
                  Role: role?.word,
                  Privileges: !role && (caller.privileges.join(", ") || "none"),
                  "Logs in with": wayIn(own),
                }}
              />
            </Card>
            <Sessions all={own.sessions} />
          </>
        )}
      </Shown>
    </Page>
  );
}

function Credentials({ hasFactor }: { hasFactor: boolean }): VNode {
  const { caller, authority } = useSite();
  async function change(form: FormData, changed: object): Promise<void> {
    const proof = passwordHeader(caller.name, String(form.get("current")), codeIn(form, "current-code"));
    await call("POST", `${PATH}/credentials?cookie=true`, changed, proof).catch((failure) => {
      const isWrong = failure instanceof ApiError && failure.causeName === "wrong-login";
      throw new Error(
        isWrong
          ? `Your current password${hasFactor ? " or code is wrong. Each code works once" : " is wrong"}.`
          : problemOf(failure),
      );
    });
  }
  const proof = (
    <>
      <Field name="current" label="Current password" type="password" autocomplete="current-password" />
      {hasFactor && (
        <Field name="current-code" label="Current code" hint="From the app that you have used so far." />
      )}
    </>
  );
  const ends = <p>Your other sessions end at once, and so do unused invitations from you or for you.</p>;
  return (
    <>
      <Action
        label="Change password"
        run={(form) => change(form, { password: newPasswordIn(form) })}
        done="Changed your password."
      >
        {proof}
        <NewPassword label="New password" twice />
        {ends}
      </Action>
      <Action
        label={hasFactor ? "Replace second factor" : "Add second factor"}
        run={(form) => change(form, { secret: textIn(form, "secret"), code: codeIn(form, "code") })}
        done="From now on, log in with the codes of the new key."
      >
        {proof}
        <NewFactor user={caller.name} site={authority} />
        {ends}
      </Action>
    </>
  );
}

function Sessions({ all }: { all: Session[] }): VNode {
  return (
    <Card title="Sessions">
      <Table
        rows={all}
        id={(one) => one.id}
        empty="You have none."
        columns={{
          Browser: (one) => browserName(one.browser),
          Address: (one) => one.address.replace(/:\d+$/, ""),
          "Logged in": (one) => <Time at={one.created_time} />,
          "Last used": (one) => <Time at={one.last_accessed_time} />,
          Actions: (one) =>
            one.is_current ? (
              <span class="muted">This session</span>
            ) : (
              <Action
                label="End session"
                title={`End the session of ${browserName(one.browser)}?`}
                run={() => call("DELETE", `${PATH}/sessions/${step(one.id)}`)}
                done="Ended the session."
              >
                <p>If it was not you, change your password too.</p>
              </Action>
            ),
        }}
      />
    </Card>
  );
}
