// Helpers for the tests of the SQL page.

import type { Page } from "@playwright/test";

export const editor = (page: Page) => page.getByRole("textbox", { name: "Query" });

export const cells = (page: Page) => page.locator('table[aria-label="Result"] td');

export async function run(page: Page, query: string) {
  await page.waitForLoadState();
  await editor(page).fill(query);
  await editor(page).press("Control+Enter");
}
