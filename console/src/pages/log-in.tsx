import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { ApiError, call, passwordHeader, problemOf } from "../api/client";
import { beginSignIn, SIGN_IN } from "../api/sign-in";
import { useReading } from "../state/reading";
import { codeIn } from "../ui/credentials";
import { Entrance } from "../ui/entrance";
import { Field, textIn } from "../ui/fields";

export function LogIn({ note, enter }: { note: string; enter(): Promise<void> }): VNode {
  const [error, setError] = useState("");
  const [isBusy, setBusy] = useState(false);
  const [isLeaving, setLeaving] = useState(false);
  const provider = useReading<{ label: string }>(`${SIGN_IN}/offer`).value?.label;
  async function submit(event: SubmitEvent): Promise<void> {
    event.preventDefault();
    const form = new FormData(event.target as HTMLFormElement);
    setBusy(true);
    try {
      const proof = passwordHeader(textIn(form, "user"), String(form.get("password")), codeIn(form, "code"));
      await call("POST", "/session?cookie=true", undefined, proof);
      await enter();
    } catch (failure) {
      // Other refusals, such as that of a locked account, say what to do.
      setError(
        failure instanceof ApiError && failure.causeName === "wrong-login"
          ? "The user, the password or the code is wrong. Each code works once, so wait for the next one."
          : problemOf(failure),
      );
      setBusy(false);
    }
  }
  async function leave(): Promise<void> {
    setLeaving(true);
    await beginSignIn().catch((failure) =>
      setError(`${problemOf(failure)} Try again later, or log in with a password.`),
    );
    setLeaving(false);
  }
  return (
    <Entrance>
      {(error || note) && (
        <p class={error ? "notice bad" : "notice"} role="alert">
          {error || note}
        </p>
      )}
      {provider && (
        <button type="button" class="primary" disabled={isLeaving} onClick={leave}>
          Sign in with {provider}
        </button>
      )}
      <form class="stack" onSubmit={submit}>
        <Field name="user" label="User" autocomplete="username" />
        <Field name="password" label="Password" type="password" autocomplete="current-password" />
        <Field
          name="code"
          label="Code"
          hint="Only if you use an authenticator app."
          autocomplete="one-time-code"
          optional
        />
        <button type="submit" class={provider ? undefined : "primary"} disabled={isBusy}>
          Log in
        </button>
      </form>
      <small>
        No password yet? Ask an administrator for an invitation, or run <code>custos password</code> if you
        are logged in on the command line.
      </small>
    </Entrance>
  );
}
