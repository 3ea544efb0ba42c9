import type { VNode } from "preact";
import { call } from "../api/client";
import { SIGN_IN } from "../api/sign-in";
import { useReading } from "../state/reading";
import { Action } from "../ui/action";
import { Card, Facts, Shown } from "../ui/layout";

interface SignIn {
  provider: { issuer: string; groups: { group: string; role: string }[] } | null;
  sessions: { name: string; role: string }[];
}

/** Shows who gets in through the site's OpenID Connect provider, and so is in no other list. */
export function SignInProvider(): VNode {
  const signIn = useReading<SignIn>(SIGN_IN);
  return (
    <Card
      title="Single sign-on"
      actions={
        signIn.value?.provider && (
          <Action
            label="Log out everyone"
            title="Log out everyone who has signed in this way?"
            needs="Custos.ManageUsers"
            statesEffect
            run={() => call("DELETE", `${SIGN_IN}/sessions`)}
            done="They must sign in again."
          >
            <p>
              Their unused tokens and invitations end too. Those who are still in a group can sign in again.
            </p>
          </Action>
        )
      }
    >
      <Shown of={signIn}>
        {({ provider, sessions }) =>
          provider ? (
            <Facts
              of={{
                Provider: provider.issuer,
                Groups: provider.groups.map(({ group, role }) => `${group}: ${role}`).join(", "),
                "Signed in now":
                  [...new Set(sessions.map(({ name, role }) => `${name} as ${role}`))].join(", ") || "nobody",
              }}
            />
          ) : (
            <p>
              To let people in through your OpenID Connect provider, run <code>custos sign-in set</code>.
            </p>
          )
        }
      </Shown>
    </Card>
  );
}
