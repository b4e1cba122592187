// Runs and exports the query, and shows its manifest.

import { fields, form, moveCursor, saveInUrl } from "./editor.js";
import { events } from "./events.js";

const TYPING_DELAY_MS = 250;
/** A browser may read a download's content after the click has returned. */
const DOWNLOAD_LIFETIME_MS = 60_000;

/** @param {string} id An element of page.html. */
const byId = (id) => /** @type {HTMLElement} */ (document.getElementById(id));

const status = byId("running");
const bar = /** @type {HTMLProgressElement} */ (status.querySelector("progress"));
const figures = /** @type {HTMLElement} */ (status.querySelector("span"));
const outcome = byId("outcome");
const result = byId("result");
const manifest = byId("manifest");
const dialog = /** @type {HTMLDialogElement} */ (byId("app"));
const appForm = /** @type {HTMLFormElement} */ (dialog.querySelector("form"));

let running = new AbortController();
/** The query of the result on the page. The editor may have changed since. */
let lastRun = fields();

/** @param {import("./events.js").Progress} progress */
function showProgress({ fraction, text }) {
  if (fraction === null) bar.removeAttribute("value");
  else bar.value = fraction;
  figures.textContent = text;
}

/** @param {string} notice */
function finish(notice) {
  if (status.contains(document.activeElement)) form.querySelector("button")?.focus();
  status.hidden = true;
  outcome.innerHTML = notice.trim();
}

/**
 * Runs a query in place of the previous one. Returns nothing if it fails or is cancelled.
 * @param {string} url
 * @param {URLSearchParams} query
 */
async function execute(url, query) {
  running.abort();
  running = new AbortController();
  outcome.replaceChildren();
  showProgress({ fraction: null, text: "Starting…" });
  status.hidden = false;
  // A browser can move blobs to disk, but not strings.
  const chunks = [];
  for await (const { progress, chunk, done, failed } of events(url, query, running.signal)) {
    if (progress) showProgress(progress);
    if (chunk) chunks.push(new Blob([chunk]));
    if (failed !== undefined) finish(failed);
    if (done !== undefined) return { html: done, chunks };
  }
}

async function run() {
  saveInUrl();
  lastRun = fields();
  result.replaceChildren();
  byId("announcement").textContent = "";
  const response = await execute(form.action, lastRun);
  if (!response) return;
  finish("");
  result.innerHTML = response.html;
  byId("announcement").textContent = result.querySelector("[data-summary]")?.textContent ?? "";
}

/**
 * Saves the file only once it is complete.
 * @param {string} url
 * @param {string} format
 */
async function download(url, format) {
  const response = await execute(url, new URLSearchParams([...lastRun, ["format", format]]));
  if (!response) return;
  finish(response.html);
  const href = URL.createObjectURL(new Blob(response.chunks));
  Object.assign(document.createElement("a"), { href, download: `result.${format}` }).click();
  setTimeout(() => URL.revokeObjectURL(href), DOWNLOAD_LIFETIME_MS);
}

function cancel() {
  running.abort();
  finish(byId("cancelled").innerHTML);
}

form.addEventListener("submit", (event) => {
  event.preventDefault();
  run();
});
status.querySelector("button")?.addEventListener("click", cancel);
// A page in the back/forward cache would keep its connection open.
addEventListener("pagehide", () => running.abort());

document.addEventListener("click", ({ target }) => {
  const data = (target instanceof Element && target.closest("button")?.dataset) || {};
  if (data.export && data.url) {
    download(data.url, data.export);
  } else if (data.line) {
    dialog.close();
    moveCursor(Number(data.line), Number(data.column));
  } else if ("skip" in data) {
    form.skip_undecodable.checked = true;
    form.querySelector("button")?.focus();
    form.requestSubmit();
  }
});

let generating = new AbortController();
let typingTimer = 0;

async function showManifest() {
  generating.abort();
  generating = new AbortController();
  const query = fields();
  query.set("name", String(new FormData(appForm).get("name")));
  for await (const { done, failed } of events(appForm.action, query, generating.signal)) {
    const html = done ?? failed;
    if (html !== undefined) manifest.innerHTML = html;
  }
}

byId("create-app").addEventListener("click", () => {
  manifest.replaceChildren();
  showManifest();
});
appForm.addEventListener("input", () => {
  clearTimeout(typingTimer);
  typingTimer = window.setTimeout(showManifest, TYPING_DELAY_MS);
});
appForm.addEventListener("submit", (event) => {
  event.preventDefault();
  showManifest();
});
