// The page behind an invitation's link, on which a colleague sets a password and a second factor.

import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { call, problemOf } from "../api/client";
import { OURS } from "../api/paths";
import { useReading } from "../state/reading";
import { codeIn, NewFactor, NewPassword, newPasswordIn } from "../ui/credentials";
import { Entrance } from "../ui/entrance";
import { textIn } from "../ui/fields";

const PATH = `${OURS}/invitations`;

interface Offer {
  name: string;
  role: string;
  site: string;
  invited_by: string;
}

export function AcceptInvitation({ token: typed, enter }: { token: string; enter(): Promise<void> }): VNode {
  // Mail programs add punctuation to a link.
  const token = typed.replace(/^custos_login_|[^\w-]/g, "");
  const offer = useReading<Offer>(`${PATH}/lookups`, { read: (path) => call("POST", path, { token }) });
  const [error, setError] = useState("");
  const [isBusy, setBusy] = useState(false);
  async function submit(event: SubmitEvent): Promise<void> {
    event.preventDefault();
    const form = new FormData(event.target as HTMLFormElement);
    setBusy(true);
    setError("");
    try {
      const password = newPasswordIn(form);
      const factor = { secret: textIn(form, "secret"), code: codeIn(form, "code") };
      await call("POST", `${PATH}?cookie=true`, { token, password, ...factor });
      await enter();
      location.replace("#/");
    } catch (failure) {
      setError(problemOf(failure));
      setBusy(false);
    }
  }
  if (!offer.value)
    return (
      <Entrance>
        {offer.error ? (
          <>
            <p class="notice bad" role="alert">
              {problemOf(offer.error)}
            </p>
            <a href="#/">Go to the login page</a>
          </>
        ) : (
          <p class="muted loading">Loading…</p>
        )}
      </Entrance>
    );
  const { name, role, site, invited_by } = offer.value;
  return (
    <Entrance>
      <p>
        You are invited to the site <b>{site}</b> by {invited_by}. Your name is <b>{name}</b>, and your role
        is <b>{role}</b>.
      </p>
      <form class="stack" onSubmit={submit}>
        <h2>1. Choose a password</h2>
        <input type="text" hidden readOnly autocomplete="username" value={name} />
        <NewPassword twice />
        <h2>2. Add a second factor</h2>
        <NewFactor user={name} site={site} />
        {error && (
          <p class="notice bad" role="alert">
            {error}
          </p>
        )}
        <button type="submit" class="primary" disabled={isBusy}>
          Accept the invitation
        </button>
      </form>
    </Entrance>
  );
}
