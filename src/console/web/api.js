// The API client, and polling that runs while the page is visible.
import { useEffect, useRef, useState } from "./vendor/hooks.js";

export class ApiError extends Error {
  constructor(status, message, advice) {
    super(message);
    this.status = status; // 0 if the node did not respond
    this.advice = advice;
  }
}

/** The logged-in user, whether access is read-only, and the bootstrap address for CLI commands. */
export const session = {};

export async function callApi(path, { method = "GET", body, signal } = {}) {
  let response;
  try {
    response = await fetch(`api/${path}`, {
      method,
      signal,
      headers: { "X-Moldau": "1" },
      body: body && JSON.stringify(body),
    });
  } catch (error) {
    if (error.name === "AbortError") throw error;
    throw new ApiError(0, "The node is not responding.", "The page will reconnect automatically.");
  }
  const payload = await response.json().catch(() => ({ error: `The node returned HTTP status ${response.status}.` }));
  if (response.status === 401 && path !== "login") dispatchEvent(new Event("login-ended"));
  if (!response.ok)
    throw new ApiError(response.status, sentence(payload.error), payload.advice && sentence(payload.advice));
  return payload;
}

export const sentence = (text) =>
  text.charAt(0).toUpperCase() + text.slice(1) + (/[.!?]( \([A-Z_]+\))?$/.test(text) ? "" : ".");

/**
 * Polls `path`, waiting `intervalMs` after each response. `refresh` polls immediately.
 * On error, the last data is kept.
 */
export function usePolling(path, intervalMs) {
  const [state, setState] = useState({});
  const wake = useRef(() => {});
  useEffect(() => {
    if (!path) return undefined;
    const stop = new AbortController();
    let timer;
    setState({});
    const next = async () => {
      clearTimeout(timer);
      if (document.hidden) return;
      try {
        const data = await callApi(path, { signal: stop.signal });
        if (!stop.signal.aborted) setState({ data, at: Date.now() });
      } catch (error) {
        if (stop.signal.aborted) return;
        setState((last) => ({ ...last, error }));
      }
      if (intervalMs && !stop.signal.aborted) timer = setTimeout(next, intervalMs);
    };
    wake.current = next;
    addEventListener("visibilitychange", next);
    next();
    return () => {
      stop.abort();
      clearTimeout(timer);
      removeEventListener("visibilitychange", next);
    };
  }, [path, intervalMs]);
  return { ...state, refresh: () => wake.current() };
}
