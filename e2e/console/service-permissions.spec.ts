// Connect, the registry and apps, with TLS and the cluster's ACLs.

import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { startSecured } from "./support/clusters.ts";
import { expect, test } from "./support/index.ts";
import { app, confirm, press } from "./support/processing.ts";
import { freeAddress } from "./support/servers.ts";
import { cells, run } from "./support/sql.ts";

test("calls each service with the permissions of the user", async ({ page, servers }) => {
  test.slow();
  const { url: usersUrl, kafka, config, vltava, logIn } = await startSecured(servers);
  const request = "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=worker -keyout key.pem -out cert.pem";
  const extensions = ["subjectAltName=IP:127.0.0.1", "basicConstraints=CA:FALSE"].flatMap((it) => ["-addext", it]);
  execFileSync("openssl", [...request.split(" "), ...extensions], { cwd: servers.dir, stdio: "pipe" });
  servers.write("keystore.pem", ["key", "cert"].map((name) => readFileSync(`${servers.dir}/${name}.pem`, "utf8")).join(""));
  const client = `${readFileSync(config, "utf8")}ssl.truststore.type=PEM\nssl.truststore.location=cert.pem\n`;
  const server = "ssl.keystore.type=PEM\nssl.keystore.location=keystore.pem\nrest.authentication=cluster\nrest.super.users=User:admin\n";
  const connection = ["-b", kafka, "--command-config", servers.write("worker.properties", client + server)];

  const steps = [{ name: "amounts", groupBy: { key: "string(int(value))" } }, { name: "counts", count: {}, query: true }];
  servers.write("app.yaml", app("taxes", { sources: [{ name: "in", topic: "payroll", value: "string" }], pipelines: [{ name: "all", from: "in", steps }] }));
  const [connect, registry, admin] = [await freeAddress(), await freeAddress(), await freeAddress()];
  servers.start("connect", ...connection, "--group-id=loaders", `--rest-listen=${connect}`);
  servers.start("registry", ...connection, `--listen=${registry}`);
  servers.start("streams", ...connection, "--app=app.yaml", "--state-dir=state", `--admin-listen=${admin}`, "--query-listen=127.0.0.1:0");
  const services = [`--connect=https://${connect}`, `--registry=https://${registry}`, `--app=taxes=http://${admin}`];
  const url = await servers.console(kafka, "--command-config", servers.write("console.properties", client), ...services);

  /** Reloads, because the services start slowly and cache ACLs. */
  const shows = (path: string, text: string) =>
    expect(async () => {
      await page.goto(url + path);
      expect(await page.getByRole("main").innerText()).toContain(text);
    }).toPass({ timeout: 40_000 });
  async function allowGuest(...acls: [operation: string, type: string, prefix: string][]) {
    await logIn(page, "admin");
    const headers = { "X-CSRF-Token": (await page.locator("body").getAttribute("data-csrf-token"))! };
    for (const [operation, resource_type, resource_name] of acls) {
      const form = { principal: "User:guest", pattern_type: "Prefixed", operation, resource_type, resource_name };
      await expect(await page.request.post(`${usersUrl}/users/acls`, { headers, form })).toBeOK();
    }
    await logIn(page, "guest", url);
  }
  const [connector, letters] = [`/connectors/${connect}/export`, "/dead-letters/taxes-dead-letters"];

  await logIn(page, "admin", url);
  await shows(letters, "2 dead letters");
  await shows("/apps/taxes/stores", "No rows");
  await shows("/connectors", "No connectors");
  await page.goto(`${url}/connectors/new?class=FileStreamSink`);
  await page.getByLabel("Additional properties").fill("name=export\ntopics=payroll\nfile=out.txt");
  await press(page, "Create connector");
  await expect(page.getByRole("status")).toHaveText("Saved export.");
  // The query fails unless the registry accepts the lookup of the topic's schema.
  await shows("/schemas", "No schemas");
  await page.goto(`${url}/sql`);
  await run(page, "SELECT count(*) FROM payroll");
  await expect(cells(page)).toHaveText(["2"]);

  await logIn(page, "guest", url);
  for (const path of ["/connectors", connector, "/apps/taxes", letters]) await shows(path, "Permission denied");
  await shows("/apps", "No apps");
  await shows("/dead-letters", "No dead-letter topics");
  await shows("/schemas", "No schemas");

  await allowGuest(["Describe", "Group", "loaders"], ["Describe", "Group", "taxes"], ["Read", "Topic", "taxes-"], ["Describe", "Topic", "payroll"]);
  await shows("/connectors", "export");
  await shows("/apps/taxes", "amounts");
  for (const path of [`${connector}/config`, `${connector}/edit`, "/apps/taxes/stores"]) await shows(path, "Permission denied");
  await page.goto(url + connector);
  await press(page, "Pause");
  await expect(page.locator("#messages")).toContainText("Permission denied");

  // A replay that may write only its ledger marks nothing as replayed.
  const ledger = "taxes-dead-letters-replayed";
  await allowGuest(["Create", "Topic", ledger], ["Write", "Topic", ledger], ["Write", "TransactionalId", ledger]);
  await page.goto(url + letters);
  await confirm(page, "Replay", "payroll");
  await expect(page.getByRole("alert")).toContainText(/Permission denied.*stopped after 0 records/s);
  expect(vltava(["consume", "payroll", "--from-beginning", "--exit"])).toBe("salary-1\nsalary-2\n");
  await allowGuest(["Write", "Topic", "payroll"]);
  await page.goto(url + letters);
  await confirm(page, "Replay", "payroll");
  await expect(page.getByRole("status")).toHaveText("Replayed 2 records to payroll.");
});
