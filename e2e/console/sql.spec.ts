import { readFile } from "node:fs/promises";
import type { Page } from "@playwright/test";
import { startSecured } from "./support/clusters.ts";
import { open, rows, startBrokers } from "./support/data.ts";
import { MARKUP, audit, expect, screenshot, test } from "./support/index.ts";
import { press } from "./support/processing.ts";
import { cells, editor, run } from "./support/sql.ts";

/** Runs until it is cancelled. */
const ENDLESS = "SELECT count(*) FROM generate_series(1, 100000) a, generate_series(1, 100000) b WHERE a + b < (SELECT -count(*) FROM orders)";

const lines = (count: number, line: (n: number) => string) => Array.from({ length: count }, (_, n) => `${line(n)}\n`).join("");
const schema = (page: Page) => page.getByRole("region", { name: "Schema" });
const relations = (page: Page) => schema(page).locator(".relation > [data-insert] code");

async function download(page: Page, format: string) {
  const [file] = await Promise.all([page.waitForEvent("download"), press(page, format)]);
  expect(file.suggestedFilename()).toBe(`result.${format.toLowerCase()}`);
  return readFile(await file.path(), "utf8");
}

test("a topic's page links to a query, and no link runs anything", async ({ page, pipeline }) => {
  pipeline.vltava(["topic", "create", "EU.user-visits"]);
  pipeline.vltava(["produce", "EU.user-visits", "-k", " "], 'ada {"page":"/"}\n');
  const posts: string[] = [];
  page.on("request", (request) => request.method() === "POST" && posts.push(request.url()));
  await page.goto(`${pipeline.url}/topics/EU.user-visits/records`);
  await page.getByRole("link", { name: "Query with SQL" }).click();
  const query = 'SELECT *\nFROM "EU.user-visits"\nLIMIT 100';
  await expect(editor(page)).toHaveValue(query);
  await expect(page.getByRole("link", { name: "SQL", exact: true })).toHaveAttribute("aria-current", "page");
  await expect(relations(page).filter({ hasText: "EU.user-visits" })).toHaveCount(1);
  await audit(page, "sql-empty");
  expect(posts).toEqual([]);

  await press(page, "Run");
  await expect(rows(page, "Result")).toHaveText([/ada.*{"page": "\/"}/]);
  await page.reload();
  await expect(editor(page)).toHaveValue(query);
  await page.goto(`${pipeline.url}/sql?topic=${encodeURIComponent(`</textarea>${MARKUP}`)}`);
  await expect(editor(page)).toHaveValue(`SELECT *\nFROM "</textarea>"${MARKUP}"\nLIMIT 100`);
  await expect(relations(page).first()).toBeVisible();
  expect(posts).toEqual([`${pipeline.url}/sql/run`]);
});

test("shows values faithfully, and states what it omits", async ({ page, pipeline }) => {
  await page.goto(`${pipeline.url}/sql`);
  await run(page, `SELECT * FROM (VALUES
  (12345678901234567890.10, 'NULL', true, '{"a": [1]}'::jsonb),
  (-2.50, NULL, NULL, NULL),
  (NULL, '', false, NULL),
  (7.00, $$${MARKUP}$$, false, to_jsonb(repeat('x', 2046)))
) AS t (amount, "<b>note</b>", paid, details)`);
  await expect(page.getByRole("columnheader")).toHaveText(["amountnumeric", "<b>note</b>text", "paidboolean", "detailsjsonb"]);
  await expect(cells(page)).toHaveText([
    ...["12345678901234567890.10", "NULL", "true", '{"a": [1]}'],
    ...["-2.50", "NULL", "NULL", "NULL"],
    ...["NULL", "", "false", "NULL"],
    ...["7.00", MARKUP, "false", /^"x{1023}… 1 KiB more$/],
  ]);
  const content = (index: number) => cells(page).nth(index).locator("> *");
  await expect(content(1)).toHaveCSS("font-style", "normal");
  await expect(content(5)).toHaveCSS("font-style", "italic");
  await expect(cells(page).first()).toHaveCSS("text-align", "right");
  await expect(page.locator("vl-result-chart")).toHaveCount(0);
  await audit(page, "sql-table");
  await expect(content(15)).toHaveCSS("-webkit-line-clamp", "3");
  await content(15).click();
  await expect(content(15)).toHaveCSS("-webkit-line-clamp", "none");

  await run(page, "SELECT generate_series(1, 1000)");
  await expect(page.locator("[data-summary] strong")).toHaveText("1,000 rows");
  await run(page, "SELECT generate_series(1, 1001)");
  await expect(page.getByText("The page shows only the first 1,000.")).toBeVisible();
  await expect(rows(page, "Result")).toHaveCount(1000);
  await run(page, "SET TIME ZONE 'Asia/Tokyo'; SELECT to_timestamp(0)");
  await expect(cells(page)).toHaveText(["1970-01-01 09:00:00+09"]);
  await run(page, "SET TIME ZONE 'Asia/Tokyo'");
  await expect(page.locator("#result")).toContainText("last for one run");
});

test("filters the schema of many topics, and inserts quoted names", async ({ page, pipeline, servers }) => {
  const url = await servers.console((await startBrokers(servers, 1)).kafka, "--registry", pipeline.registry);
  await page.goto(`${url}/sql`);
  await expect(schema(page)).toContainText("There are no topics");
  const headers = { "X-CSRF-Token": (await page.locator("body").getAttribute("data-csrf-token"))! };
  for (const name of ["user", ...Array.from({ length: 59 }, (_, n) => `a-rather-long-name-of-a-topic-with-user-events-${n}`)]) {
    await expect(await page.request.post(`${url}/topics`, { headers: { ...headers, "HX-Request": "true" }, form: { name } })).toBeOK();
  }
  const fields = [{ name: "id", type: "long" }, { name: "lastLogin", type: { type: "long", logicalType: "timestamp-millis" } }];
  const data = { schema: JSON.stringify({ type: "record", name: "User", fields }) };
  await expect(await page.request.post(`${pipeline.registry}/subjects/user-value/versions`, { data })).toBeOK();

  await page.reload();
  await expect(relations(page)).toHaveCount(50);
  await press(page, "Show more");
  await expect(relations(page)).toHaveCount(60);
  await page.keyboard.press("Enter");
  await expect(schema(page).getByRole("button", { name: "_offset bigint" })).toBeVisible();
  await page.keyboard.press("/");
  await page.keyboard.type("user");
  await expect(relations(page).first()).toHaveText("user");
  await audit(page, "sql-schema");
  await page.getByRole("searchbox").fill(MARKUP);
  await expect(schema(page)).toContainText("No relation or column matches.");
  await page.getByRole("searchbox").fill("login");
  await expect(relations(page)).toHaveText(["user"]);

  await editor(page).fill("SELECT");
  await schema(page).getByRole("button", { name: "lastLogin timestamptz" }).click();
  await page.keyboard.type(" FROM");
  await relations(page).click();
  await expect(editor(page)).toHaveValue('SELECT "lastLogin" FROM "user"');
  await page.keyboard.press("Control+Enter");
  await expect(page.locator("[data-summary] strong")).toHaveText("0 rows");
});

test("points to an error, and skips undecodable records on request", async ({ page, pipeline }) => {
  await page.goto(`${pipeline.url}/sql`);
  await run(page, "SET TIME ZONE 'UTC';\nSELECT '<b>😀', _ofset\nFROM orders");
  await expect(page.getByRole("alert")).toContainText('column "_ofset" does not exist');
  await expect(page.locator("mark")).toHaveText("_ofset");
  await audit(page, "sql-error");
  await press(page, "Go to line 2, column 16");
  await page.keyboard.type("!");
  await expect(editor(page)).toHaveValue(/😀', !_ofset/);
  for (const [query, message] of [
    ["SELECT 1; SELECT 2", "Only the last statement can return rows"],
    ["SUBSCRIBE orders", "cannot run SUBSCRIBE"],
    ["-- nothing", "no statement"],
  ]) {
    await run(page, query);
    await expect(page.getByRole("alert")).toContainText(message);
  }

  pipeline.vltava(["topic", "create", "readings"]);
  pipeline.vltava(["produce", "readings"], '{"value":1}\n{"value":"high"}\n{"value":2}\n');
  await run(page, "CREATE SOURCE readings (value int);\nSELECT sum(value) FROM readings");
  await expect(page.getByRole("alert")).toContainText("offset 1");
  await expect(page.getByRole("link", { name: "View the record" })).toHaveAttribute("href", "/topics/readings/records/0/1");
  await audit(page, "sql-undecodable");
  await press(page, "Skip such records and run again");
  await expect(cells(page)).toHaveText(["3"]);
  await expect(page.getByLabel("Skip undecodable records")).toBeChecked();
  await expect(page.getByText(/skipped 1 record/i)).toBeVisible();
});

test("charts a time series for each label", async ({ page, pipeline }) => {
  const regions = ["americas", "asia", "europe"];
  const sale = (n: number) => {
    const [hour, region] = [Math.floor(n / 3), n % 3];
    const cents = 30_000 + 12_000 * region + 16_000 * Math.sin(hour / 3.8 + 2 * region) + ((n * 7919) % 5000);
    return JSON.stringify({ sold_at: new Date(Date.UTC(2026, 2, 2, hour, 20)), region: regions[region], amount: Math.round(cents) / 100 });
  };
  pipeline.vltava(["topic", "create", "tolls"]);
  pipeline.vltava(["produce", "tolls"], lines(144, sale));
  await page.goto(`${pipeline.url}/sql`);
  await run(page, `CREATE SOURCE tolls (sold_at timestamptz, region text, amount numeric(10, 2));

SELECT date_trunc('hour', sold_at) AS hour, region, sum(amount) AS revenue
FROM tolls
GROUP BY hour, region
ORDER BY hour, region`);
  const chart = page.getByRole("img", { name: "Chart of the result" });
  await expect(chart.locator(".u-label")).toHaveText(["Time (UTC)", ...regions]);
  await chart.locator(".u-over").hover({ position: { x: 1, y: 50 } });
  await expect(chart.locator(".u-value")).toHaveText(["2026-03-02 00:00:00", "300", "594.68", "427.29"]);
  await page.mouse.move(0, 0);
  await screenshot(page, "console-sql", 900);
  await audit(page, "sql-chart");

  await run(page, "SELECT date '2020-01-01' + 90 * day AS day, 'line ' || n AS line, (day - 4) * n * 1e6 AS delta FROM generate_series(1, 9) day, generate_series(1, 9) n");
  await expect(page.getByText("The chart shows the first 8 of 9 series.")).toBeVisible();
  await audit(page, "sql-chart-many");
});

test("exports the whole result, and saves nothing after a failure", async ({ page, readOnly }) => {
  await page.goto(`${readOnly.url}/sql`);
  await run(page, "SELECT n, nullif('=é' || n, '=é2') AS note FROM generate_series(1, 20000) n");
  await expect(page.getByText("The result has more rows")).toBeVisible();
  await editor(page).fill("an edit that has not run");
  const csv = (await download(page, "CSV")).split("\r\n");
  expect(csv.slice(0, 3)).toEqual(['\ufeff"n","note"', `1,"'=é1"`, "2,"]);
  expect(csv).toHaveLength(20_002);
  const json = JSON.parse(await download(page, "JSON"));
  expect(json.slice(0, 2)).toEqual([{ n: 1, note: "=é1" }, { n: 2, note: null }]);
  expect(json).toHaveLength(20_000);

  let downloads = 0;
  page.on("download", () => downloads++);
  await run(page, "SELECT 1 / (50000 - n) FROM generate_series(1, 50000) n");
  await press(page, "CSV");
  await expect(page.getByRole("alert")).toContainText("division by zero");
  // A proxy can end a response early without an error.
  await page.route("**/sql/export", (route) => route.fulfill({ headers: { "Vltava-Console": "1" }, body: '{"chunk":"1"}\n' }));
  await press(page, "CSV");
  await expect(page.getByRole("alert")).toContainText("Cannot reach the console");
  expect(downloads).toBe(0);
});

test("Cancel and leaving the page end a long query", async ({ page, pipeline, servers }) => {
  // With one slot, a query can start only if the previous one has ended.
  const url = await servers.console(pipeline.kafka, "--queries=1");
  await page.goto(`${url}/sql`);
  for (const cancel of [() => press(page, "Cancel"), () => page.goto(`${url}/topics`).then(() => page.goto(`${url}/sql`))]) {
    await expect(relations(page).first()).toBeVisible();
    await run(page, ENDLESS);
    await expect(page.locator("#running")).toContainText(/Read [1-9][\d,]* records/);
    await cancel();
    await run(page, "SELECT abs(42)");
    await expect(cells(page)).toHaveText(["42"]);
  }
  await run(page, ENDLESS);
  await expect(page.locator("#running")).toContainText(/Read [1-9][\d,]* records/);
  await audit(page, "sql-running");
  await press(page, "Cancel");
  await expect(page.getByText("The query was cancelled")).toBeVisible();
  await expect(page.getByRole("button", { name: "Run" })).toBeFocused();
});

test("turns a query into an app that runs", async ({ page, pipeline, servers }) => {
  await page.goto(`${pipeline.url}/sql`);
  await editor(page).fill(`SELECT _value ->> 'product' AS product, -- key: "#1"\n\tcount(*) AS orders\nFROM orders GROUP BY 1`);
  const dialog = await open(page, "Turn into an app");
  await dialog.getByLabel("Name").fill("Best sellers");
  await expect(dialog.getByRole("alert")).toContainText("not a valid name");
  await dialog.getByLabel("Name").fill("best-sellers");
  const manifest = dialog.locator("pre");
  await expect(manifest).toContainText(/name: best-sellers.*clusterRef:\s+name: shop.*http:\/\/shop-registry:8081.*VIEW best_sellers/s);
  await audit(page, "sql-app");

  const yaml = (await manifest.textContent())!.replace("http://shop-registry:8081", pipeline.registry);
  servers.start("streams", "-b", pipeline.kafka, `--app=${servers.write("app.yaml", yaml)}`, "--state-dir=state", "--admin-listen=127.0.0.1:0");
  await press(page, "Close");
  await expect(async () => {
    await run(page, "SELECT product FROM best_sellers ORDER BY 1");
    await expect(cells(page)).toHaveText(["espresso", "filter", "grinder", "kettle", "mug"], { timeout: 5000 });
  }).toPass();
});

test("masks Connect's secrets before a query sees them", async ({ page, pipeline }) => {
  const config = (properties: object) => JSON.stringify({ properties });
  pipeline.vltava(["topic", "create", "mirrored-settings"]);
  pipeline.vltava(["produce", "mirrored-settings", "-k", " "], [
    `connector-a ${config({ "connector.class": "FileStreamSink", file: "out.txt", "api.token": "s3cret" })}`,
    `task-b-0 ${config({ "connector.class": "Unknown", pin: "s3cret" })}`,
    'session-key {"key":"s3cret"}\n',
  ].join("\n"));
  await page.goto(`${pipeline.url}/sql`);
  const topic = "WITH (topic = 'mirrored-settings'";
  for (const query of [
    'SELECT _value FROM "mirrored-settings"',
    `CREATE SOURCE s (properties jsonb, key text) ${topic}); SELECT concat(properties, key) FROM s`,
    `CREATE SOURCE s (line text) ${topic}, format = 'text'); SELECT line FROM s`,
  ]) {
    await run(page, query);
    await expect(cells(page)).toHaveText([/^(?=.*out\.txt).*\[hidden\]/, /\[hidden\]/, /\[hidden\]/]);
    expect(await download(page, "JSON")).not.toContain("s3cret");
  }
  await run(page, `SELECT count(*) FROM "mirrored-settings" WHERE _value::text LIKE '%s3cret%'`);
  await expect(cells(page)).toHaveText(["0"]);
  await run(page, `SELECT (_value ->> 'key')::int FROM "mirrored-settings"`);
  await expect(page.getByRole("alert")).toContainText("Value: [hidden]");
});

test("reads with the user's permissions, and logs no query", async ({ page, servers }) => {
  const { kafka, config, logIn } = await startSecured(servers);
  const server = servers.start("console", "-b", kafka, "--listen=127.0.0.1:0", "--command-config", config);
  const url = await server.logged(/console is at (\S+)\n/);
  const query = "CREATE SOURCE payroll (confidential text) WITH (format = 'text'); SELECT confidential FROM payroll";
  async function expectDenial() {
    await run(page, query);
    await expect(page.getByRole("alert")).toContainText("Permission denied");
    await expect(page.getByRole("main")).not.toContainText("salary");
  }

  await logIn(page, "guest", `${url}/sql`);
  await expect(schema(page)).toContainText("There are no topics that you may describe.");
  await expectDenial();

  await logIn(page, "admin", `${url}/sql`);
  await run(page, query);
  await expect(cells(page)).toHaveText(["salary-1", "salary-2"]);
  const headers = { "X-CSRF-Token": (await page.locator("body").getAttribute("data-csrf-token"))! };
  const form = { principal: "User:guest", pattern_type: "Literal", operation: "Describe", resource_type: "Topic", resource_name: "payroll" };
  await expect(await page.request.post(`${url}/users/acls`, { headers, form })).toBeOK();

  await logIn(page, "guest", `${url}/sql`);
  await expect(relations(page)).toHaveText(["payroll"]);
  await expectDenial();
  await audit(page, "sql-denied");
  await server.logged(/(\/users\/acls)/);
  expect(server.log).not.toMatch(/confidential|\/sql/);
});

test("works on a phone", async ({ page, pipeline }) => {
  await page.setViewportSize({ width: 390, height: 800 });
  await page.goto(`${pipeline.url}/sql`);
  await editor(page).fill("SELECT customer, cents FROM");
  await page.getByRole("searchbox").fill("large-orders");
  await expect(schema(page).getByRole("button", { name: "cents bigint" })).toBeVisible();
  await relations(page).first().click();
  await press(page, "Run");
  await expect(rows(page, "Result").first()).toBeInViewport();
  expect(await page.evaluate(() => document.documentElement.scrollWidth)).toBe(390);
});
