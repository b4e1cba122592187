// Validates the connector form while the user types, and shows each problem at its field.

const TYPING_DELAY_MS = 300;

const settings = document.getElementById("settings");
let timer = 0;

/**
 * Sends an event that does not bubble, because `htmx:abort` would also abort the form's request.
 * @param {string} name
 */
const trigger = (name) => settings?.dispatchEvent(new Event(name));

/** @param {Event} event */
function schedule({ type, target }) {
  const isEager = target instanceof Element && target.matches("[data-eager]");
  if (isEager && type === "change") return;
  // Input in any other field cancels validation, which must not see half an address or password.
  clearTimeout(timer);
  if (isEager || type === "change") timer = window.setTimeout(trigger, TYPING_DELAY_MS, "validate");
}
document.addEventListener("input", schedule);
document.addEventListener("change", schedule);

// A late validation result would replace the response to the submission.
document.addEventListener("submit", () => {
  clearTimeout(timer);
  trigger("htmx:abort");
});

document.addEventListener("htmx:after:swap", () => {
  const problems = [...document.querySelectorAll("[data-problem]")];
  for (const setting of document.querySelectorAll(".setting")) {
    const own = problems.filter((it) => it.getAttribute("data-problem") === setting.getAttribute("data-key"));
    setting.querySelector(".problem")?.replaceChildren(own.map((it) => it.textContent).join(" "));
    setting.querySelector("input, textarea")?.setAttribute("aria-invalid", String(own.length > 0));
    if (own.length > 0) setting.closest("details")?.setAttribute("open", "");
  }
});
