// Asks the node, and keeps asking while the page is visible.
import { useEffect, useRef, useState } from "./vendor/hooks.js";

export class Failure extends Error {
  constructor(status, message, advice) {
    super(message);
    this.status = status; // 0: the node does not answer
    this.advice = advice;
  }
}

/** Who has logged in, whether they may only read, and where commands reach the node. */
export const session = {};

export async function ask(path, { method = "GET", body, signal } = {}) {
  let response;
  try {
    response = await fetch(`api/${path}`, { method, signal, headers: { "X-Moldau": "1" }, body: body && JSON.stringify(body) });
  } catch (error) {
    if (error.name === "AbortError") throw error;
    throw new Failure(0, "The node does not answer.", "The page goes on when it is back.");
  }
  const answer = await response.json().catch(() => ({ error: `The node answers with status ${response.status}.` }));
  if (response.status === 401 && path !== "login") dispatchEvent(new Event("login-ended"));
  if (!response.ok) throw new Failure(response.status, sentence(answer.error), answer.advice && sentence(answer.advice));
  return answer;
}

export const sentence = (text) => text.charAt(0).toUpperCase() + text.slice(1) + (/[.!?]( \([A-Z_]+\))?$/.test(text) ? "" : ".");

/** The newest answer to `path`, asked again `pauseMs` after each answer. `refresh` asks at once. After an error the last answer stays. */
export function useLive(path, pauseMs) {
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
        const data = await ask(path, { signal: stop.signal });
        if (!stop.signal.aborted) setState({ data, at: Date.now() });
      } catch (error) {
        if (stop.signal.aborted) return;
        setState((last) => ({ ...last, error }));
      }
      if (pauseMs && !stop.signal.aborted) timer = setTimeout(next, pauseMs);
    };
    wake.current = next;
    addEventListener("visibilitychange", next);
    next();
    return () => {
      stop.abort();
      clearTimeout(timer);
      removeEventListener("visibilitychange", next);
    };
  }, [path, pauseMs]);
  return { ...state, refresh: () => wake.current() };
}
