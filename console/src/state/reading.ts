import { useLayoutEffect, useState } from "preact/hooks";
import { get, reasonOf } from "../api/client";
import { updates } from "./live";

/** The last value stays while another is read, and beside the error of an update. */
export interface Reading<T> {
  value?: T;
  error?: string;
}

interface Options<T> {
  /** Instead of GET. `isUpdate`: something happened since the last time. */
  read?: (path: string, isUpdate: boolean) => Promise<T>;
  /** False for what is costly: it is read again only after the user's own changes. */
  live?: boolean;
  /** For this long after a read, news does not cause another one. */
  restMs?: number;
  /** Reads again at this interval, for something that the user is waiting for. */
  pollMs?: number;
}

/** What is at a path of the API, kept current; nothing without a path. One call at a time. */
export function useReading<T>(
  path: string | false,
  { read = get, live = true, restMs = 0, pollMs }: Options<T> = {},
): Reading<T> {
  const [reading, setReading] = useState<Reading<T>>({});
  useLayoutEffect(() => {
    if (!path) return;
    const left = new AbortController();
    let value: T | undefined;
    let isReading = false;
    let isOutdated = false;
    let restsUntil = 0;
    const refresh = async (isUpdate: boolean): Promise<void> => {
      isOutdated = isReading;
      if (isReading) return;
      isReading = true;
      restsUntil = performance.now() + restMs;
      let error: string | undefined;
      try {
        value = await read(path, isUpdate);
      } catch (failure) {
        error = reasonOf(failure);
      }
      isReading = false;
      if (left.signal.aborted) return;
      setReading({ value, error });
      if (isOutdated) void refresh(true);
    };
    void refresh(false);
    const onNews = (): void => {
      if (live && performance.now() >= restsUntil) void refresh(true);
    };
    updates.addEventListener("change", () => refresh(true), { signal: left.signal });
    updates.addEventListener("news", onNews, { signal: left.signal });
    const polling = pollMs ? setInterval(() => !document.hidden && refresh(true), pollMs) : undefined;
    return () => {
      left.abort();
      clearInterval(polling);
    };
  }, [path, live, restMs, pollMs]);
  return path ? reading : {};
}
