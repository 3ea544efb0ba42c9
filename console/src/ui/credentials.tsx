// The fields for a new password and a new second factor.

import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { encode } from "uqr";
import { authenticatorLink, newFactorSecret } from "../logic/people";
import { Field, textIn } from "./fields";

/** Scanners need this many light modules around a code (ISO/IEC 18004). */
const QUIET_MODULES = 4;

/** Returns the digits in a field, without the space that apps show between them. */
export const codeIn = (form: FormData, name: string): string => textIn(form, name).replace(/\s/g, "");

/** Returns the password of a NewPassword. Throws if it was to be typed twice, and differs. */
export function newPasswordIn(form: FormData): string {
  const password = String(form.get("password"));
  if (form.has("repeated") && form.get("repeated") !== password)
    throw new Error("The two passwords differ. Type them again.");
  return password;
}

export function NewPassword({ label = "Password", twice }: { label?: string; twice?: boolean }): VNode {
  const [hasSpaces, setSpaces] = useState(false);
  return (
    <>
      <div onInput={(event) => setSpaces(/^\s|\s$/.test((event.target as HTMLInputElement).value))}>
        <Field
          name="password"
          label={label}
          type="password"
          autocomplete="new-password"
          hint={
            hasSpaces
              ? "It begins or ends with a space, which you would have to type at every login."
              : "At least 12 characters."
          }
        />
      </div>
      {twice && <Field name="repeated" label="Repeat it" type="password" autocomplete="new-password" />}
    </>
  );
}

function QrCode({ text }: { text: string }): VNode {
  const { data, size } = encode(text, { ecc: "M", border: QUIET_MODULES });
  const squares = data.flatMap((row, y) => row.map((isDark, x) => (isDark ? `M${x} ${y}h1v1h-1z` : "")));
  return (
    <svg class="qr" role="img" aria-label="QR code for an authenticator app" viewBox={`0 0 ${size} ${size}`}>
      <rect width={size} height={size} fill="#fff" />
      <path d={squares.join("")} fill="#000" shape-rendering="crispEdges" />
    </svg>
  );
}

/** Shows a new secret, and asks for its first code. The form gets "secret" and "code". */
export function NewFactor({ user, site }: { user: string; site: string }): VNode {
  const [secret] = useState(newFactorSecret);
  const link = authenticatorLink(site, user, secret);
  return (
    <>
      <p>
        Scan this with an authenticator app. If the app is on this device, <a href={link}>open it</a>, or type
        the key below.
      </p>
      <QrCode text={link} />
      <code>{secret.replace(/.{4}\B/g, "$& ")}</code>
      <input type="hidden" name="secret" value={secret} />
      <Field
        name="code"
        label="Code"
        hint="The six digits that the app shows for it."
        autocomplete="one-time-code"
      />
    </>
  );
}
