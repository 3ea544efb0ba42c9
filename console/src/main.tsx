import { render, type VNode } from "preact";
import { useLayoutEffect, useState } from "preact/hooks";
import { ApiError, call, calls, get, problemOf, reasonOf } from "./api/client";
import { OURS } from "./api/paths";
import { finishSignIn } from "./api/sign-in";
import type { Caller } from "./api/types";
import { Frame } from "./frame";
import { AcceptInvitation } from "./pages/accept-invitation";
import { LogIn } from "./pages/log-in";
import { useRoute } from "./state/route";

/** The frame for whoever is known, by a session or a client certificate; else the log-in. */
function Console(): VNode | null {
  const [visit, setVisit] = useState<{ caller: Caller } | { note: string } | null>(null);
  const { page, parameters } = useRoute();
  const enter = async (): Promise<void> => setVisit({ caller: await get<Caller>(`${OURS}/caller`) });
  async function logOut(): Promise<void> {
    await call("DELETE", "/session");
    setVisit({ note: "You are logged out." });
  }
  useLayoutEffect(() => {
    calls.addEventListener("unauthenticated", () =>
      setVisit((now) =>
        now && "caller" in now ? { note: "Your session has ended. Log in to go on where you were." } : now,
      ),
    );
    const refused = (error: unknown): void =>
      setVisit({ note: error instanceof ApiError && error.status === 401 ? "" : reasonOf(error) });
    finishSignIn().then(
      () => enter().catch(refused),
      (error) => setVisit({ note: problemOf(error) }),
    );
  }, []);
  if (page === "invitation")
    return <AcceptInvitation key={parameters.token} token={parameters.token ?? ""} enter={enter} />;
  if (!visit) return null;
  return "caller" in visit ? (
    <Frame caller={visit.caller} logOut={logOut} />
  ) : (
    <LogIn note={visit.note} enter={enter} />
  );
}

render(<Console />, document.body);
