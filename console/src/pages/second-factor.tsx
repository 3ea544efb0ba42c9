import type { VNode } from "preact";
import { call } from "../api/client";
import { OURS, step } from "../api/paths";
import type { User } from "../logic/people";
import { useReading } from "../state/reading";
import { useSite } from "../state/site";
import { Action } from "../ui/action";
import { codeIn, NewFactor } from "../ui/credentials";
import { textIn } from "../ui/fields";
import { Card, Shown, Warnings } from "../ui/layout";

const MANAGE = "Custos.ManageUsers";
const POLICY = `${OURS}/login-policy`;

export function SecondFactor({ user }: { user: User }): VNode {
  const path = `${OURS}/users/${step(user.name)}/second-factor`;
  const { authority } = useSite();
  const ends = <p>The sessions of {user.name} end at once.</p>;
  const set = (form: FormData): Promise<void> =>
    call("PUT", path, { secret: textIn(form, "secret"), code: codeIn(form, "code") });
  return (
    <>
      <Action
        label="Set second factor"
        needs={MANAGE}
        run={set}
        done={`${user.name} now logs in with a code.`}
      >
        <NewFactor user={user.name} site={authority} />
        {ends}
      </Action>
      {user.has_second_factor && (
        <Action
          label="Remove second factor"
          needs={MANAGE}
          statesEffect
          run={() => call("DELETE", path)}
          done={`Removed the second factor of ${user.name}.`}
        >
          {ends}
        </Action>
      )}
    </>
  );
}

export function LoginPolicy({ users }: { users: User[] }): VNode {
  const policy = useReading<{ require_second_factor: boolean }>(POLICY);
  const without = users.filter((one) => !one.has_second_factor).map((one) => one.name);
  return (
    <Card title="Second factor">
      <Shown of={policy}>
        {({ require_second_factor: isRequired }) => {
          const lockedOut = (
            <Warnings
              of={
                without.length > 0
                  ? [
                      `These people cannot use their password until they have a second factor: ${without.join(", ")}`,
                    ]
                  : []
              }
            />
          );
          return (
            <>
              <div class="heading">
                <p>
                  {isRequired
                    ? "Every password needs a code from an authenticator app."
                    : "A second factor is optional."}
                </p>
                <Action
                  label={isRequired ? "Make optional" : "Require"}
                  title={isRequired ? "Make the second factor optional?" : "Require a second factor?"}
                  needs={MANAGE}
                  statesEffect
                  run={() => call("PUT", POLICY, { require_second_factor: !isRequired })}
                  done="Saved the login policy."
                >
                  {isRequired ? (
                    <p>People without a second factor can log in with a password alone.</p>
                  ) : (
                    lockedOut
                  )}
                </Action>
              </div>
              {isRequired && lockedOut}
            </>
          );
        }}
      </Shown>
    </Card>
  );
}
