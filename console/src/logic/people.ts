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
