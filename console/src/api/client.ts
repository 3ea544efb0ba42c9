// Calls of the coordinator's API (docs/reference/coordinator-api.md). The browser adds the session's cookie.

import { sentence } from "../logic/words";
import { changeHeaders, noteChange } from "./change";
import type { Message } from "./types";

/** Longer than the longest fan-out, so that its own error comes first. */
const ANSWER_MS_MAX = 60_000;

interface ErrorBody {
  messages?: Message[];
  detail?: string;
  custos_check?: string;
  custos_cause?: { name?: string };
}

export class ApiError extends Error {
  /** `status` is 0 where no answer came. */
  constructor(
    readonly status: number,
    message: string,
    readonly check = "",
    readonly causeName = "",
  ) {
    super(message);
  }
}

/** Fires "unauthenticated" when the coordinator does not know the caller. */
export const calls = new EventTarget();

/** Returns a successful response. A file is sent as it is. Throws ApiError. */
export async function send(
  method: string,
  path: string,
  body?: unknown,
  headers: Record<string, string> = {},
): Promise<Response> {
  const isJson = body !== undefined && !(body instanceof Blob);
  const answer = await fetch(`/api${path}`, {
    method,
    headers: { ...(isJson && { "Content-Type": "application/json" }), ...changeHeaders(), ...headers },
    body: isJson ? JSON.stringify(body) : body,
    signal: AbortSignal.timeout(ANSWER_MS_MAX),
  }).catch(() => {
    const next =
      method === "GET"
        ? "Check that it runs."
        : "If you asked for a change, Tasks shows whether it was made.";
    throw new ApiError(0, `The server does not answer. ${next}`);
  });
  noteChange(answer);
  if (answer.ok) return answer;
  // A wrong password, typed to confirm a change, does not end the session.
  if (answer.status === 401 && !headers.Authorization) calls.dispatchEvent(new Event("unauthenticated"));
  // A proxy in between answers in a form of its own.
  const told: ErrorBody = await answer.json().catch(() => ({}));
  throw new ApiError(
    answer.status,
    textOf(told.messages) || told.detail || `The answer has HTTP status ${answer.status}.`,
    told.custos_check,
    told.custos_cause?.name,
  );
}

/** Returns the response's JSON, or undefined if it has none. */
export async function call<T = void>(...request: Parameters<typeof send>): Promise<T> {
  const answer = await send(...request);
  return (answer.status === 204 ? undefined : await answer.json()) as T;
}

export const get = <T>(path: string): Promise<T> => call<T>("GET", path);

/** Null for what is not there. */
export async function find<T>(path: string): Promise<T | null> {
  try {
    return await get<T>(path);
  } catch (error) {
    if (error instanceof ApiError && error.status === 404) return null;
    throw error;
  }
}

/** Returns the header that proves a password. A user with a second factor also needs `code`. */
export function passwordHeader(user: string, password: string, code: string): Record<string, string> {
  const octets = new TextEncoder().encode(`${user}:${password}${code}`); // RFC 7617, 2.1
  return { Authorization: `Basic ${btoa(String.fromCharCode(...octets))}` };
}

export const textOf = (messages: Message[] = []): string => messages.map((m) => m.default_message).join("; ");

/** Returns reasonOf() as a sentence, without the name of the request's member. */
export const problemOf = (error: unknown): string =>
  sentence(
    reasonOf(error)
      .replace(/^\/\w+: /, "")
      .replace(/^./, (first) => first.toUpperCase()),
  );

export const reasonOf = (error: unknown): string => (error instanceof Error ? error.message : String(error));
