// Reads the events of a running query. events.rs describes the protocol.

import { fetchPage, offlineNotice } from "../ui/console.js";

/** @typedef {{fraction: number | null, text: string}} Progress */
/** @typedef {{progress?: Progress, chunk?: string, done?: string, failed?: string}} QueryEvent */

/**
 * Yields the events of a request. The last one is `done` or `failed`.
 * @param {string} url
 * @param {URLSearchParams} form
 * @param {AbortSignal} signal Cancels the query. No further event follows.
 * @returns {AsyncGenerator<QueryEvent>}
 */
export async function* events(url, form, signal) {
  try {
    const response = await fetchPage(url, signal, form);
    if (response.ok && response.body) {
      for await (const line of lines(response.body)) {
        if (signal.aborted) return;
        /** @type {QueryEvent} */
        const event = JSON.parse(line);
        yield event;
        if ("done" in event || "failed" in event) return;
      }
    } else if (response.headers.get("Content-Type")?.startsWith("text/html")) {
      return yield { failed: await response.text() };
    }
  } catch {
    // A broken connection is reported like a response that ends early.
  }
  if (!signal.aborted) yield { failed: offlineNotice };
}

/**
 * Yields the complete lines of a body.
 * @param {NonNullable<Response["body"]>} body
 */
async function* lines(body) {
  const reader = body.pipeThrough(new TextDecoderStream()).getReader();
  let partial = "";
  for (let part = await reader.read(); !part.done; part = await reader.read()) {
    const complete = part.value.split("\n");
    complete[0] = partial + complete[0];
    partial = complete.pop() ?? "";
    yield* complete;
  }
}
