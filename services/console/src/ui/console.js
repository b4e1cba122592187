// Behaviour of forms, dialogs and the page's frame.

const TOAST_MS = 6000;
/** A response without this header comes from a proxy. */
const CONSOLE_HEADER = "Vltava-Console";
const PROXY_LOGIN_STATUSES = [401, 403];

/** @param {string} id An element of layout.html. */
const byId = (id) => /** @type {HTMLElement} */ (document.getElementById(id));

export const messages = byId("messages");
export const offlineNotice = byId("offline").innerHTML;

let toastTimer = 0;

/** @param {string} text */
function toast(text) {
  byId("toast").textContent = text;
  clearTimeout(toastTimer);
  toastTimer = window.setTimeout(() => byId("toast").replaceChildren(), TOAST_MS);
}

/** @param {Element} sender */
const errorSlot = (sender) => sender.closest("form")?.querySelector(".result") ?? messages;

/** Whether a logout or a reload has started. Another reload would cancel it. */
export let isLeaving = false;

function reload() {
  if (!isLeaving) location.reload();
  isLeaving = true;
}

/**
 * Fetches a page for a script. Opens the login if the console's or a proxy's session has ended.
 * @param {string} url
 * @param {AbortSignal} [signal]
 * @param {URLSearchParams} [form] Makes the request a POST.
 * @throws If the response is not a page of the console.
 */
export async function fetchPage(url, signal, form) {
  const headers = { "HX-Request": "true", ...(form && { "X-CSRF-Token": document.body.dataset.csrfToken }) };
  const response = await fetch(url, { method: form ? "POST" : "GET", body: form, signal, redirect: "manual", headers });
  const isFromProxy = !response.headers.has(CONSOLE_HEADER);
  const isProxyLogin = isFromProxy && (response.type === "opaqueredirect" || PROXY_LOGIN_STATUSES.includes(response.status));
  if (isProxyLogin || response.headers.has("HX-Refresh")) reload();
  if (isFromProxy) throw new Error(`a proxy responded with ${response.status}`);
  return response;
}

document.addEventListener("htmx:config:request", ({ detail: { ctx } }) => {
  if (ctx.sourceElement.matches("[data-logout]")) isLeaving = true;
  ctx.request.headers["X-CSRF-Token"] = document.body.dataset.csrfToken;
});

document.addEventListener("htmx:error", ({ target }) => {
  isLeaving = false;
  if (target instanceof Element) errorSlot(target).innerHTML = offlineNotice;
});

/** @param {HtmxContext} context A request that has failed with a status of 400 or more. */
function showFailure({ sourceElement, response: { status, headers }, text }) {
  isLeaving = false;
  const isFromProxy = !headers.has(CONSOLE_HEADER);
  const isProxyLogin = isFromProxy && PROXY_LOGIN_STATUSES.includes(status);
  if (isProxyLogin || headers.has("HX-Refresh")) return reload();
  const slot = errorSlot(sourceElement);
  if (isFromProxy) slot.textContent = `The proxy in front of the console responded with status ${status}.`;
  else if (headers.get("Content-Type")?.startsWith("text/html")) slot.innerHTML = text;
  else slot.textContent = text || `The console responded with status ${status}.`;
  slot.scrollIntoView({ block: "nearest" });
}

document.addEventListener("htmx:after:request", (event) => {
  const { sourceElement, response } = event.detail.ctx;
  if (response.status >= 400) {
    // Otherwise htmx would insert the response, which can be a proxy's page.
    event.preventDefault();
    return showFailure(event.detail.ctx);
  }
  // A completed change loads another page, which shows the notice.
  const notice = response.headers.get("Vltava-Notice");
  if (notice) sessionStorage.setItem("notice", decodeURIComponent(notice));
  // A second click while that page loads would repeat the change.
  if (response.headers.has("HX-Redirect")) sourceElement.inert = true;
});
toast(sessionStorage.getItem("notice") ?? "");
sessionStorage.removeItem("notice");
addEventListener("pageshow", ({ persisted }) => persisted && location.reload());

document.addEventListener("click", async ({ target }) => {
  const button = target instanceof Element && target.closest("button");
  if (!button) return;
  if (button.nextElementSibling instanceof HTMLDialogElement) {
    button.nextElementSibling.showModal();
  } else if (button.matches("[data-close]")) {
    button.closest("dialog")?.close();
  } else if (button.matches("[data-menu]")) {
    button.ariaExpanded = String(button.ariaExpanded !== "true");
  } else if (button.matches("[data-copy]")) {
    await navigator.clipboard.writeText(button.previousElementSibling?.textContent ?? "");
    toast("Copied.");
  }
});

document.addEventListener("keydown", (event) => {
  const search = document.querySelector("input[type=search]");
  const isTyping = document.activeElement?.matches("input, textarea, select");
  if (event.key === "/" && !isTyping && search instanceof HTMLInputElement) {
    event.preventDefault();
    search.focus();
  }
});
