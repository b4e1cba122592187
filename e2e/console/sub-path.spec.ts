// The console under a sub-path of a reverse proxy.

import { readFileSync } from "node:fs";
import type { Page } from "@playwright/test";
import { startPipeline } from "./support/clusters.ts";
import { expect, test } from "./support/index.ts";
import { app, press } from "./support/processing.ts";
import { createCertificate, startNginx } from "./support/proxies.ts";
import { type Servers, freeAddress } from "./support/servers.ts";
import { cells, run } from "./support/sql.ts";

test.use({ ignoreHTTPSErrors: true });

const BASE_PATH = "/ops/kafka";
const PAGES_PER_ROUTE = 2;

/** The pages in the reference, which a unit test compares with the router. Literal paths are first. */
const ROUTES = (() => {
  const reference = readFileSync(new URL("../../docs/reference/http.md", import.meta.url), "utf8");
  const table = reference.split("\n## Console\n")[1].split("\n## ")[0];
  return [...table.matchAll(/^\| `(\S+)` \| GET[^|]*\| Delegated/gm)].map((row) => row[1]).sort();
})();

const routeOf = (url: string) => ROUTES.find((route) => new RegExp(`^${BASE_PATH}${route.replace(/\{.*?\}/g, "[^/]+")}$`).test(new URL(url).pathname));

/** Starts a console behind nginx, which removes the sub-path if `upstreamPath` is "/". */
async function behindNginx(servers: Servers, upstreamPath: string, kafka: string, ...args: string[]) {
  const url = `https://${await freeAddress()}${BASE_PATH}`;
  const direct = await servers.console(kafka, `--public-url=${url}`, ...args);
  await startNginx(servers, createCertificate(servers), url, direct + upstreamPath);
  return url;
}

/** Returns the page's links, and every other attribute that could be a URL. A graph node's id is not one. */
const urlsOf = (page: Page) =>
  page.evaluate(() =>
    [...document.querySelectorAll("*")]
      .flatMap((element) => [...element.attributes])
      .filter(({ name, value }) => /^(href|src|action|hx-get|hx-post)$/.test(name) || (value.startsWith("/") && !/^(aria-.*|data-node|title|value|placeholder)$/.test(name)))
      .map(({ value, ownerElement }) => ({ href: new URL(value, location.href).href, isLink: ownerElement?.tagName === "A" })),
  );

/** Follows links from `paths`, checks every URL and request, and returns the visited routes. */
async function crawl(page: Page, url: string, paths: string[]) {
  const check = (href: string) => expect.soft(href.slice(0, url.length + 1), `${href} on ${page.url()}`).toBe(`${url}/`);
  const isOutside = (href: string) => !href.startsWith(`${url}/`);
  page.on("request", (request) => isOutside(request.url()) && !/^(data|blob):/.test(request.url()) && check(request.url()));
  const visited: (string | undefined)[] = [];
  const queue = new Set(paths.map((path) => url + path));
  for (const next of queue) {
    const route = routeOf(next);
    if (visited.filter((it) => it === route).length >= PAGES_PER_ROUTE) continue;
    visited.push(route);
    // A download does not open as a page.
    if (!(await page.request.head(next)).headers()["content-type"]?.startsWith("text/html")) continue;
    await page.goto(next);
    for (const { href, isLink } of await urlsOf(page)) {
      if (isLink && new URL(href).hostname !== new URL(url).hostname) continue;
      if (isOutside(href)) check(href);
      else if (isLink) queue.add(href.split("#")[0]);
    }
  }
  return visited;
}

test("every page keeps its links, forms and requests under the sub-path", async ({ page, servers }) => {
  test.slow();
  const { kafka, connect, registry, vltava } = await startPipeline(servers);
  const record = 'href="/topics"';
  vltava(["topic", "create", "links"]);
  vltava(["produce", "links"], `${record}\n`);
  const steps = [{ name: "numbers", groupBy: { key: "string(int(value))" } }, { name: "counts", count: {}, query: true }];
  servers.write("app.yaml", app("count", { sources: [{ name: "in", topic: "links", value: "string" }], pipelines: [{ name: "all", from: "in", steps }] }));
  const admin = await freeAddress();
  servers.start("streams", "-b", kafka, "--app=app.yaml", "--state-dir=state", `--admin-listen=${admin}`, "--query-listen=127.0.0.1:0");
  const url = await behindNginx(servers, "", kafka, `--connect=${connect}`, `--registry=${registry}`, `--app=count=http://${admin}`);

  const letters = "/dead-letters/count-dead-letters";
  for (const [path, text] of [[letters, "1 dead letter"], ["/schemas", "large-orders-value"]]) {
    await expect.poll(async () => (await page.request.get(url + path)).text(), { timeout: 90_000 }).toContain(text);
  }
  const visited = await crawl(page, url, ["/", letters, "/topics/links/records", "/groups/billing", "/sql/schema"]);
  expect(ROUTES.filter((route) => !route.startsWith("/users") && !visited.includes(route))).toEqual([]);

  await page.goto(`${url}/topics/links/records?start=live`);
  await expect(async () => {
    vltava(["produce", "links"], `${record} live\n`);
    await expect(page.locator("#scan-rows")).toContainText(`${record} live`, { timeout: 5000 });
  }).toPass();

  await page.goto(`${url}/sql`);
  await expect(page.getByRole("region", { name: "Schema" })).toContainText("large-orders");
  await run(page, "SELECT count(*) > 0 FROM links");
  await expect(cells(page)).toHaveText(["true"]);
  await expect(page).toHaveURL((it) => it.pathname === `${BASE_PATH}/sql`);
  await Promise.all([page.waitForEvent("download"), press(page, "CSV")]);
});

test("the login and the users' pages work behind a proxy that removes the sub-path", async ({ page, secured, servers }) => {
  test.slow();
  const url = await behindNginx(servers, "/", secured.kafka, "--command-config", secured.config);
  await page.goto(`${url}/users`);
  await page.getByLabel("User name").fill("admin");
  await page.getByLabel("Password").fill("admin-secret");
  await page.keyboard.press("Enter");
  await expect(page).toHaveURL(`${url}/users`);
  const visited = await crawl(page, url, ["/users"]);
  expect(ROUTES.filter((route) => route.startsWith("/users") && !visited.includes(route))).toEqual([]);
});
