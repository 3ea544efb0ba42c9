// Signing in through the site's OpenID Connect provider. The ticket ties the provider's answer to this tab.

import { call } from "./client";
import { OURS } from "./paths";

export const SIGN_IN = `${OURS}/sign-in`;
const KEPT = "custos-sign-in";
const redirect_url = `${location.origin}/`;

/** Leaves for the provider. Throws if it cannot be reached. */
export async function beginSignIn(): Promise<void> {
  const { url, ticket } = await call<{ url: string; ticket: string }>("POST", `${SIGN_IN}/attempts`, {
    redirect_url,
  });
  sessionStorage.setItem(KEPT, JSON.stringify({ ticket, page: location.hash }));
  location.assign(url);
}

/** Starts a session if the provider has just sent the browser back. Throws if either side refuses. */
export async function finishSignIn(): Promise<void> {
  const answer = new URLSearchParams(location.search);
  if (!answer.has("state")) return;
  const { ticket, page = "" }: { ticket?: string; page?: string } = JSON.parse(
    sessionStorage.getItem(KEPT) ?? "{}",
  );
  sessionStorage.removeItem(KEPT);
  history.replaceState(null, "", `/${page}`);
  // Anyone can make such a link, so its text is shown only to someone who has just begun to sign in.
  if (!ticket) throw new Error("This sign-in was begun in another tab. Sign in again.");
  const code = answer.get("code");
  if (!code)
    throw new Error(
      `The provider has not signed you in: ${answer.get("error_description") ?? answer.get("error")}`,
    );
  await call("POST", `${SIGN_IN}/sessions?cookie=true`, {
    redirect_url,
    ticket,
    code,
    state: answer.get("state"),
  });
}
