// The list of relations and columns. The server filters it, and sends one page at a time.

import { fetchPage, offlineNotice } from "../ui/console.js";
import { insert } from "./editor.js";

const TYPING_DELAY_MS = 150;

const schema = /** @type {HTMLElement} */ (document.getElementById("schema"));
const filter = /** @type {HTMLInputElement} */ (schema.querySelector("input"));
const list = /** @type {HTMLElement} */ (document.getElementById("relations"));

let loading = new AbortController();
let typingTimer = 0;

/**
 * Returns the items at `url`, or nothing if a later request has replaced this one.
 * @param {string} url
 */
async function load(url) {
  loading.abort();
  const { signal } = (loading = new AbortController());
  let html;
  try {
    const response = await fetchPage(url, signal);
    const isHtml = response.headers.get("Content-Type")?.startsWith("text/html");
    html = isHtml ? await response.text() : offlineNotice;
    if (!response.ok) html = `<li>${html}</li>`;
  } catch {
    html = `<li>${offlineNotice}</li>`;
  }
  return signal.aborted ? undefined : html;
}

async function showMatches() {
  const html = await load(`${schema.dataset.url}?${new URLSearchParams({ q: filter.value })}`);
  if (html === undefined) return;
  list.innerHTML = html;
  list.scrollTop = 0;
}

/** @param {string} url */
async function showMore(url) {
  const html = await load(url);
  if (html === undefined) return;
  list.lastElementChild?.remove();
  const shown = list.children.length;
  list.insertAdjacentHTML("beforeend", html);
  list.children[shown]?.querySelector("button")?.focus();
}

filter.addEventListener("input", () => {
  clearTimeout(typingTimer);
  typingTimer = window.setTimeout(showMatches, TYPING_DELAY_MS);
});

list.addEventListener("click", ({ target }) => {
  const button = target instanceof Element && target.closest("button");
  if (!button) return;
  if (button.dataset.insert) insert(button.dataset.insert);
  else if (button.dataset.next) showMore(button.dataset.next);
  else button.ariaExpanded = String(button.ariaExpanded !== "true");
});

showMatches();
