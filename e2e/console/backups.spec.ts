import { join } from "node:path";
import { open, rows, stat, submit } from "./support/data.ts";
import { MARKUP, audit, expect, test } from "./support/index.ts";
import { type Servers, cli, freeAddress } from "./support/servers.ts";

/** Runs one broker whose archive is a directory, and its console. */
async function startRegion(servers: Servers, name: string, peer?: string) {
  const kafka = await freeAddress();
  const settings = [`archive.url=${join(servers.dir, `archive-${name}`)}`, "archive.interval.ms=200"];
  if (peer) settings.push(`archive.peer.url=${join(servers.dir, `archive-${peer}`)}`);
  const broker = servers.start("broker", `--data-dir=${name}`, `--listen=${kafka}`, ...settings.map((it) => `--set=${it}`));
  await broker.logged(/the broker serves/);
  return { broker, kafka, url: await servers.console(kafka), vltava: cli("-b", kafka) };
}

test("takes a backup, and restores a topic from it", async ({ page, servers }) => {
  const { url, kafka, vltava } = await startRegion(servers, "shop");
  vltava(["topic", "create", "orders"]);
  vltava(["produce", "orders"], "kept\n");
  await page.goto(`${url}/backups`);
  await expect(page.getByText(/^From .+ to /)).toBeVisible();

  const backup = await open(page, "Take backup");
  await submit(backup, { name: MARKUP });
  await expect(backup.getByRole("alert")).toContainText("a name must have");
  await submit(backup, { name: "first" });
  await expect(rows(page, "Backups")).toHaveText([/first\s+Taken/]);
  vltava(["produce", "orders"], "later\n");

  await page.reload();
  await submit(await open(page, "Restore topic"), { topic: "orders", new_name: "copy", backup: "first" });
  await expect(rows(page, "Restores")).toHaveText([/Completed/]);
  expect(vltava(["consume", "copy", "--from-beginning", "--exit"])).toBe("kept\n");
  await audit(page, "backups");
  await submit(await open(page, "Remove"));
  await expect(page.getByText("No topic has been restored.")).toBeVisible();

  await submit(await open(page, "Restore topic"), { topic: MARKUP, new_name: "other" });
  await expect(rows(page, "Restores")).toContainText(MARKUP);

  await page.goto(`${await servers.console(kafka, "--read-only")}/backups`);
  await expect(rows(page, "Backups")).toHaveCount(1);
  await expect(page.getByRole("main").getByRole("button")).toHaveCount(0);
});

test("explains a cluster without an archive, and a missing permission", async ({ page, pipeline, secured }) => {
  await page.goto(`${pipeline.url}/backups`);
  await expect(page.getByRole("heading", { name: "This cluster has no archive" })).toBeVisible();
  await secured.logIn(page, "guest", "/backups");
  await expect(page.getByText("DescribeConfigs on the cluster")).toBeVisible();
});

test("shows a standby without offline partitions, and its age after the primary stops", async ({ page, servers }) => {
  const primary = await startRegion(servers, "east", "west");
  const standby = await startRegion(servers, "west", "east");
  primary.vltava(["standby", "promote"]);
  primary.vltava(["topic", "create", "orders"]);
  primary.vltava(["backup", "create", "first"]);

  await page.goto(primary.url);
  await expect(stat(page, "Role")).toHaveText("Primary");
  await expect(stat(page, "Standby age")).toHaveText(/\d s/);

  await page.goto(`${standby.url}/backups`);
  await expect(rows(page, "Backups")).toHaveText([/first/]);
  await expect(page.getByRole("button", { name: "Take backup" })).toHaveCount(0);
  await page.goto(`${standby.url}/topics`);
  await expect(rows(page, "Topics")).toHaveText([/orders\s+Standby/]);
  await page.getByRole("link", { name: "orders" }).click();
  await expect(page.getByText("This cluster is a standby")).toBeVisible();
  await page.goto(`${standby.url}/brokers`);
  await expect(stat(page, "Offline partitions")).toHaveText("0");
  await expect(stat(page, "Under-replicated")).toHaveText("0");
  await audit(page, "brokers-standby");

  await page.goto(standby.url);
  await expect(stat(page, "Role")).toHaveText("Standby");
  await expect(stat(page, "Status")).toHaveText("Healthy");
  await audit(page, "home-standby");
  await primary.broker.stop();
  await expect(stat(page, "Standby age")).toHaveText(/^\d\d s|min$/, { timeout: 60_000 });
});
