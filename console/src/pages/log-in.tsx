import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { ApiError, logIn, reasonOf } from "../api/client";
import shield from "../shield.svg";
import { Field, textIn } from "../ui/fields";

export function LogIn({ note, enter }: { note: string; enter(): Promise<void> }): VNode {
  const [error, setError] = useState("");
  const [isBusy, setBusy] = useState(false);
  async function submit(event: SubmitEvent): Promise<void> {
    event.preventDefault();
    const form = new FormData(event.target as HTMLFormElement);
    setBusy(true);
    try {
      await logIn(
        textIn(form, "user"),
        String(form.get("password")) + textIn(form, "code").replace(/\s/g, ""),
      );
      await enter();
    } catch (failure) {
      // Other refusals, such as that of a locked account, say what to do.
      setError(
        failure instanceof ApiError && failure.causeName === "wrong-login"
          ? "The user, the password or the code is wrong."
          : reasonOf(failure),
      );
      setBusy(false);
    }
  }
  return (
    <main class="log-in">
      <form class="card" onSubmit={submit}>
        <h1 class="brand">
          <img src={shield} alt="" />
          Custos
        </h1>
        {(error || note) && (
          <p class={error ? "notice bad" : "notice"} role="alert">
            {error || note}
          </p>
        )}
        <Field name="user" label="User" autocomplete="username" />
        <Field name="password" label="Password" type="password" autocomplete="current-password" />
        <Field
          name="code"
          label="Code"
          hint="Only if you use an authenticator app."
          autocomplete="one-time-code"
          optional
        />
        <button type="submit" class="primary" disabled={isBusy}>
          Log in
        </button>
        <small>
          No password yet? Run <code>custos password</code> where you ran <code>custos init</code> or{" "}
          <code>custos login</code>.
        </small>
      </form>
    </main>
  );
}
