// A certified OpenID provider with its own login and consent pages. Like many real ones, it sends the
// groups only from its UserInfo endpoint.

import { generateKeyPairSync } from "node:crypto";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { createServer } from "node:https";
import type { AddressInfo } from "node:net";
import Provider from "oidc-provider";
import type { Site } from "./site";

const CLIENT_SECRET = "a secret with + and % and :, which must be encoded";

/** Starts the provider for people with these groups, and returns the options of `custos sign-in set`. */
export async function startProvider({ folder, url }: Site, groups: Record<string, string[]>) {
  const [cert, key] = ["crt", "key"].map((kind) => readFileSync(`${folder}/kmip/server.${kind}`));
  const server = createServer({ cert, key }).listen(0, "127.0.0.1").unref();
  await once(server, "listening");
  // The console is at 127.0.0.1, so browsers treat the provider as another site.
  const issuer = `https://localhost:${(server.address() as AddressInfo).port}`;
  const signer = generateKeyPairSync("rsa", { modulusLength: 2048 }).privateKey;
  const provider = new Provider(issuer, {
    clients: [{ client_id: "custos", client_secret: CLIENT_SECRET, redirect_uris: [`${url}/`] }],
    jwks: { keys: [signer.export({ format: "jwk" })] },
    cookies: { keys: ["for this test"] },
    pkce: { required: () => true },
    claims: { profile: ["preferred_username"], groups: ["groups"] },
    findAccount: (_: unknown, name: string) => ({
      accountId: name,
      claims: () => ({ sub: name, preferred_username: name, groups: groups[name] ?? [] }),
    }),
  });
  server.on("request", provider.callback());
  writeFileSync(`${folder}/client-secret`, `${CLIENT_SECRET}\n`);
  return {
    issuer,
    options: [
      ...[issuer, "--client-id", "custos", "--client-secret-file", `${folder}/client-secret`],
      ...["--provider-ca", `${folder}/kmip/ca.crt`, "--label", "Example"],
    ],
    stop() {
      server.close();
      server.closeAllConnections();
    },
  };
}
