// The trusted connection between a cluster and a provider's key servers, step by step.

import type { VNode } from "preact";
import { call, find, get, textOf } from "../api/client";
import type { Message, Provider } from "../api/types";
import { bytesOf, sha256Hex } from "../logic/bytes";
import { shellWord } from "../logic/untrusted";
import { certificatesIn } from "../logic/words";
import { useReading } from "../state/reading";
import { Action } from "../ui/action";
import { Field, textIn } from "../ui/fields";
import { Card, Shown, Step } from "../ui/layout";

export const MANAGE = "TrustedAdmin.ManageKMSTrust";

export interface ProviderAt {
  name: string;
  provider: Provider;
  /** In the contract, and among our own operations. */
  path: string;
  ourPath: string;
}

export function Connection(at: ProviderAt): VNode {
  return (
    <Card title="Trusted connection">
      <ol class="steps">
        <ClientCertificate {...at} />
        <ServerTrust {...at} />
        <FirstKey {...at} />
      </ol>
    </Card>
  );
}

function ClientCertificate({ path, ourPath, provider }: ProviderAt): VNode {
  const base = `${path}/client-certificate`;
  const certificate = useReading<{ certificate: string } | null>(base, { read: find });
  const request = useReading<{ csr: string } | null>(`${base}/csr`, { read: find });
  const { username } = provider.key_server.kmip_server;
  return (
    <Step title="Give the site a client certificate" isDone={!!certificate.value}>
      <p class="muted">Key servers know the site by it. Have a CA that they trust sign the request.</p>
      <Shown of={{ ...request, error: request.error ?? certificate.error }}>
        {(made) => made && <textarea aria-label="Signing request" readOnly rows={5} value={made.csr} />}
      </Shown>
      <div class="row">
        <Action
          label="Make a request"
          needs={MANAGE}
          run={() => call("POST", `${base}/csr`)}
          done="Made a signing request."
        >
          <p>
            A server makes a new private key, which never leaves the site. This replaces a request that is
            still waiting.
          </p>
        </Action>
        <Action
          label="Set the certificate"
          needs={MANAGE}
          run={(form) => call("PATCH", base, { certificate: certificatesIn(textIn(form, "pem")).join("") })}
          done="Saved the client certificate."
        >
          <Field
            name="pem"
            label="Certificate"
            type="lines"
            hint="In PEM, as the CA issued it for the request."
          />
        </Action>
        {provider.custos.next_client_certificate === "set" && (
          <Action
            label="Drop the previous certificate"
            needs={MANAGE}
            run={() => call("POST", `${ourPath}/client-certificate/promote`, {})}
            done="Only the new certificate is used."
          >
            <p>This succeeds once every server has reached a key server with the new one.</p>
          </Action>
        )}
        {username && (
          <Action
            label="Set the password"
            needs={MANAGE}
            run={(form) => call("PUT", `${path}/credential`, form.get("password"))}
            done="Saved the password."
          >
            <Field
              name="password"
              label={`Password of ${username}`}
              type="password"
              autocomplete="new-password"
            />
          </Action>
        )}
      </div>
    </Step>
  );
}

/** SHA-256, as `openssl x509 -fingerprint` prints it. */
const fingerprintOf = async (pem: string): Promise<string> =>
  (await sha256Hex(bytesOf(pem), ":")).toUpperCase();

function ServerTrust({ path }: ProviderAt): VNode {
  const trustedPath = `${path}/peer-certs/trusted`;
  const trusted = useReading<{ certificates: string[] }>(trustedPath);
  async function trust(form: FormData): Promise<void> {
    const added = certificatesIn(form.getAll("pem").join("\n"));
    const { certificates } = await get<{ certificates: string[] }>(trustedPath);
    await call("PATCH", trustedPath, { certificates: [...new Set([...certificates, ...added])] });
  }
  /** The form carries the very certificates whose fingerprints it shows. */
  async function presented(): Promise<VNode> {
    const servers = await get<{ server_name: string; certificate?: string; error_messages: Message[] }[]>(
      `${path}/peer-certs/current`,
    );
    const shown = servers.map(async ({ server_name, certificate, error_messages }) => {
      if (!certificate) throw new Error(`${server_name} shows no certificate: ${textOf(error_messages)}`);
      const [own = ""] = certificatesIn(certificate);
      return (
        <p key={server_name}>
          {server_name}: <code>{await fingerprintOf(own)}</code>
          <input type="hidden" name="pem" value={own} />
        </p>
      );
    });
    return <div class="stack">{await Promise.all(shown)}</div>;
  }
  return (
    <Step title="Trust the key servers" isDone={!!trusted.value?.certificates.length}>
      <Shown of={trusted}>
        {() => <p class="muted">By their CA, or by the certificates that they present now.</p>}
      </Shown>
      <div class="row">
        <Action label="Trust a CA" needs={MANAGE} run={trust} done="The CA is trusted.">
          <Field name="pem" label="Certificate" type="lines" hint="In PEM." />
        </Action>
        <Action
          label="Trust what they present"
          needs={MANAGE}
          preview={presented}
          run={trust}
          done="The key servers are trusted."
        >
          <p>Compare these SHA-256 fingerprints with those that the key servers' administrator has.</p>
        </Action>
      </div>
    </Step>
  );
}

function FirstKey({ name, path, ourPath, provider }: ProviderAt): VNode {
  return (
    <Step title="Choose the primary key" isDone={!!provider.master_key_id}>
      {provider.master_key_id ? (
        <p class="muted">
          On a host, get a key with{" "}
          <code>custos-host get-key --provider {shellWord(name)} --create --ciphertext FILE</code>.
        </p>
      ) : (
        <div class="row">
          <Action
            label="Make a key"
            needs={MANAGE}
            run={() => call("POST", `${ourPath}/primary-key`, {})}
            done="Made the primary key."
          >
            <p>A key server creates and activates it.</p>
          </Action>
          <Action
            label="Use an existing key"
            needs={MANAGE}
            run={(form) => call("PATCH", path, { master_key_id: textIn(form, "id") })}
            done="Saved the primary key."
          >
            <Field name="id" label="Its unique identifier at the key servers" />
          </Action>
        </div>
      )}
    </Step>
  );
}
