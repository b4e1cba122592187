// The text area that holds the query.

export const form = /** @type {HTMLFormElement} */ (document.getElementById("editor"));
const editor = /** @type {HTMLTextAreaElement} */ (form.querySelector("textarea"));

/** Returns the query and its options. */
export const fields = () => new URLSearchParams([...new FormData(form)].map(([name, value]) => [name, String(value)]));

/** Stores the query in the URL's fragment, which no server receives or logs. */
export const saveInUrl = () => history.replaceState(null, "", `${location.pathname}#${new URLSearchParams({ query: editor.value })}`);

function loadFromUrl() {
  editor.value = new URLSearchParams(location.hash.slice(1)).get("query") ?? editor.value;
}
loadFromUrl();
editor.setSelectionRange(editor.value.length, editor.value.length);
addEventListener("hashchange", loadFromUrl);

/**
 * Replaces the selection with a name, and separates it from the adjacent words.
 * @param {string} identifier
 */
export function insert(identifier) {
  const before = /[^\s(.]$/.test(editor.value.slice(0, editor.selectionStart)) ? " " : "";
  const after = /^[^\s).,;]/.test(editor.value.slice(editor.selectionEnd)) ? " " : "";
  editor.focus();
  // Unlike setRangeText, this command can be undone.
  document.execCommand("insertText", false, before + identifier + after);
}

/**
 * Moves the cursor. Both numbers start at 1, and a column counts code points.
 * @param {number} line
 * @param {number} column
 */
export function moveCursor(line, column) {
  const lines = editor.value.split("\n");
  const start = [...(lines[line - 1] ?? "")].slice(0, column - 1).join("");
  const position = [...lines.slice(0, line - 1), start].join("\n").length;
  editor.setSelectionRange(position, position);
  editor.focus();
}

form.addEventListener("keydown", (event) => {
  if (event.key !== "Enter" || !(event.ctrlKey || event.metaKey)) return;
  event.preventDefault();
  form.requestSubmit();
});
