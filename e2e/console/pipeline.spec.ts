import type { Page } from "@playwright/test";
import { startPipeline } from "./support/clusters.ts";
import { MARKUP, audit, expect, screenshot, test } from "./support/index.ts";

const node = (page: Page, name: string) => page.locator("vl-graph .node").filter({ has: page.getByText(name, { exact: true }) });
const problem = (page: Page, hasText: string) => page.getByRole("region", { name: "Problems" }).locator("li", { hasText });
const manifest = (kind: string, name: string, spec: object) =>
  `---\n${JSON.stringify({ apiVersion: "vltava.dev/v1alpha1", kind, metadata: { name }, spec })}\n`;

test("draws the pipeline with live rates and lag", async ({ page, servers }) => {
  // Other tests add to the shared pipeline.
  const { url, kafka } = await startPipeline(servers);
  servers.start("consume", "large-orders", "--group=fraud-review", "-b", kafka);
  await page.goto(url);
  await node(page, "sales").getByRole("link").focus();
  for (const name of ["orders", "sales", "write-revenue", "fraud-review"]) {
    await expect(node(page, name)).toContainText(/[1-9][\d.]*\/s/);
  }
  await expect(node(page, "sales").getByRole("link")).toBeFocused();
  await expect(page.locator("vl-graph .node")).toHaveCount(9);
  await expect(page.locator(".edge.active")).toHaveCount(7);
  const path = ["read-orders", "orders", "sales", "revenue", "write-revenue"];
  const positions = await Promise.all(path.map(async (name) => (await node(page, name).boundingBox())!.x));
  expect(positions).toEqual([...new Set(positions)].sort((a, b) => a - b));

  await expect(node(page, "billing")).toContainText(/No consumers\s+lag [1-9]/);
  await expect(problem(page, "billing")).toContainText("Start its consumers");
  await page.getByRole("main").focus();
  // The rates are averages, which settle after the start.
  if (process.env.UPDATE_SCREENSHOTS) await page.waitForTimeout(20_000);
  await screenshot(page, "pipeline", 680);
  await audit(page, "pipeline");
});

test("draws an external app from its group and its access list", async ({ page, pipeline, servers }) => {
  const spec = { runtime: "external", applicationId: "billing", access: { writes: ["revenue", "missing"] } };
  servers.write("resources/app.yaml", manifest("StreamsApp", "invoicer", spec));
  await page.goto(await servers.console(pipeline.kafka, "--resources=resources"));
  await page.getByRole("searchbox").fill("invoicer");
  for (const name of ["invoicer", "revenue"]) await expect(node(page, name)).toBeVisible();
  for (const name of ["billing", "missing"]) await expect(node(page, name)).toHaveCount(0);
});

test("a filter keeps one path, in a shareable URL", async ({ page, pipeline }) => {
  await page.goto(pipeline.url);
  await page.getByRole("searchbox").fill("write-revenue");
  const names = ["sales", "read-orders", "write-revenue", "orders", "revenue"];
  await expect(page.locator("vl-graph .name")).toHaveText(names);
  await page.reload();
  await expect(page.locator("vl-graph .name")).toHaveText(names);
  for (const name of names) {
    await node(page, name).click();
    await expect(page.getByRole("heading", { level: 1 })).toHaveText(name);
    await page.goBack();
  }
  await page.getByRole("searchbox").fill(MARKUP);
  await expect(page.getByText("No pipeline matches")).toBeVisible();
});

test("explains each failure, and reports when the page is out of date", async ({ page, servers }) => {
  const clusterRef = { name: "local" };
  servers.write("broken/topics.yaml", manifest("Topic", "events", { clusterRef }) + manifest("Topic", "out", { clusterRef }));
  const { url, server, vltava } = await servers.up("-f", "broken");
  await server.logged(/objects ready/);
  await page.goto(url);
  await expect(page.getByText("No pipeline to show")).toBeVisible();
  await audit(page, "pipeline-empty");

  vltava(["produce", "events"], "not json\nnor this\n");
  vltava(["consume", "events", "--group", MARKUP, "--from-beginning", "--max=1"]);
  const config = { topics: "events", file: "out.txt", "value.converter": "org.apache.kafka.connect.json.JsonConverter" };
  const app = { clusterRef, sources: [{ name: "in", topic: "events", value: "json" }], pipelines: [{ name: "copy", from: "in", to: { topic: "out" } }] };
  const resources = [
    manifest("Connector", "archive", { connectRef: clusterRef, class: "FileStreamSink", config }),
    manifest("StreamsApp", "strict", { ...app, processing: { errors: { deserialization: "stop" } } }),
    // A worker publishes its counters when it commits.
    manifest("StreamsApp", "lenient", { ...app, processing: { commitIntervalMs: 100 } }),
    manifest("Topic", "misspelt", { clusterRef, partitons: 3 }),
  ];
  servers.write("broken/more.yaml", resources.join(""));
  await expect(problem(page, "archive")).toContainText(/Failed.*JSON.*restart the failed tasks/s);
  await expect(problem(page, "strict")).toContainText(/Failed.*offset 0/s);
  for (const name of ["archive", "strict"]) {
    await expect(problem(page, name).getByText("View the record")).toHaveAttribute("href", "/topics/events/records/0/0");
  }
  await expect(problem(page, "lenient")).toContainText("2 records failed");
  await expect(problem(page, "Topic/misspelt")).toContainText(/more.yaml:8.*partitons/);
  await expect(node(page, MARKUP)).toContainText("No consumers");
  await audit(page, "pipeline-broken");

  await server.stop();
  await expect(page.getByRole("alert")).toContainText("This page may be out of date");
});

test("shows each user only what their ACLs allow", async ({ page, secured }) => {
  await secured.logIn(page, "admin");
  await expect(node(page, "accounting")).toBeVisible();
  await secured.logIn(page, "guest");
  await expect(page.getByText("if your ACLs let you")).toBeVisible();
  expect(await page.content()).not.toMatch(/payroll|accounting/);
});

test("explains an unreachable broker", async ({ page, unreachable }) => {
  await page.goto(unreachable.url);
  await expect(page.getByRole("alert")).toContainText(/Cannot reach the cluster.*127\.0\.0\.1.*Check that the brokers/s);
  await audit(page, "unreachable");
});
