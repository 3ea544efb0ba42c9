// One list of people, from the logins for the command line and the users with a password.

export interface User {
  name: string;
  roles: string[];
  has_login?: boolean;
  has_second_factor?: boolean;
}

export interface Login {
  name: string;
  role: string;
  /** The coordinator itself uses this login. */
  protected: boolean;
  keys?: object[];
  /** If this is false, keys that are not listed may work too. */
  has_all_keys?: boolean;
}

export interface Person {
  name: string;
  login?: Login;
  user?: User;
}

/** Joins each login with its password. A separate user who has the same name keeps a row of their own. */
export function peopleOf(logins: Login[], users: User[]): Person[] {
  const invited = logins
    .filter((login) => !login.protected && login.role !== "none")
    .map((login) => ({
      name: login.name,
      login,
      user: users.find((user) => user.has_login && user.name === login.name),
    }));
  const others = users.filter((user) => !invited.some((one) => one.user === user));
  return [...invited, ...others.map((user) => ({ name: user.name, user }))].sort((a, b) =>
    a.name.localeCompare(b.name),
  );
}

const BASE32 = "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567";
const SECRET_CHARACTERS = 32;

/** Returns a random TOTP secret of 160 bits. */
export const newFactorSecret = (): string =>
  Array.from(
    crypto.getRandomValues(new Uint8Array(SECRET_CHARACTERS)),
    (byte) => BASE32[byte % BASE32.length],
  ).join("");

/** Returns the link that gives an authenticator app the secret. */
export function authenticatorLink(site: string, user: string, secret: string): string {
  const issuer = encodeURIComponent(`Custos ${site}`.trim());
  return `otpauth://totp/${issuer}:${encodeURIComponent(user)}?secret=${secret}&issuer=${issuer}`;
}

/** The three roles, from the weakest on, each with its name in the API. */
export const ROLES = [
  { word: "auditor", name: "Auditor", may: "reads everything except secrets" },
  { word: "operator", name: "Custos:Operator", may: "also approves boots and quarantines hosts" },
  { word: "administrator", name: "TrustedAdmin", may: "may do everything" },
];

/** Returns the word for one of the three roles, and the name of any other. */
export const roleWord = (name: string): string => ROLES.find((one) => one.name === name)?.word ?? name;

/** Returns "Firefox on Android" or the like. A browser can claim anything, so this is only a hint. */
export function browserName(userAgent: string): string {
  const first = (names: Record<string, string>): string | undefined =>
    Object.entries(names).find(([mark]) => userAgent.includes(mark))?.[1];
  const browser = first({ Edg: "Edge", Firefox: "Firefox", Chrome: "Chrome", Safari: "Safari" });
  const system = first({
    Android: "Android",
    iPhone: "iPhone",
    Windows: "Windows",
    Mac: "Mac",
    Linux: "Linux",
  });
  return browser ? [browser, system].filter(Boolean).join(" on ") : userAgent || "a program";
}
