// Apache Kafka's Connect worker, whose API returns secrets in clear text.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { expect, test } from "./support/index.ts";
import { STRINGS, confirm, press } from "./support/processing.ts";
import { freeAddress } from "./support/servers.ts";

const CLASSPATH = process.env.CONNECT_CLASSPATH ?? "";
test.beforeAll(() => expect(CLASSPATH, "set CONNECT_CLASSPATH to the jars of Kafka").not.toBe(""));

test("manages a connector of Kafka Connect without revealing its secret", async ({ page, request, servers }) => {
  test.slow();
  const { kafka, vltava } = await servers.up();
  vltava(["topic", "create", "lines", "--partitions=1"]);
  vltava(["produce", "lines"], "one\n");
  const address = await freeAddress();
  const connect = `http://${address}`;
  const properties = (values: object) => Object.entries(values).map((entry) => entry.join("=")).join("\n");
  const settings = { ...STRINGS, "bootstrap.servers": kafka, listeners: connect, "offset.storage.file.filename": "offsets", "plugin.discovery": "service_load" };
  const main = ["org.apache.kafka.connect.cli.ConnectStandalone", servers.write("worker.properties", properties(settings))];
  const worker = spawn("java", ["-XX:TieredStopAtLevel=1", "-Xmx256m", "-cp", CLASSPATH, ...main], { cwd: servers.dir, stdio: "ignore" });
  const exited = once(worker, "exit");
  try {
    await expect(async () => expect(await request.get(`${connect}/health`)).toBeOK()).toPass({ timeout: 180_000 });
    const url = await servers.console(kafka, "--connect", connect);
    const connector = `${url}/connectors/${address}/export`;
    const field = (key: string) => page.getByLabel(key, { exact: true });

    await page.goto(`${url}/connectors/new`);
    await page.getByRole("link", { name: /^FileStreamSink/ }).click();
    await page.waitForLoadState();
    await field("name").fill("export");
    await expect(field("topics")).toHaveAttribute("aria-invalid", "true");
    await field("topics").fill("lines");
    // The task fails, and its trace quotes the password.
    await field("file").fill("ftp://me:s3cret@missing/out");
    const additional = {
      "api.token": "s3cret-token",
      "value.converter": "org.apache.kafka.connect.converters.LongConverter",
      "errors.tolerance": "all",
      "errors.deadletterqueue.topic.name": "rejected",
      "errors.deadletterqueue.topic.replication.factor": 1,
      "errors.deadletterqueue.context.headers.enable": true,
    };
    await page.getByLabel("Additional properties").fill(properties(additional));
    await press(page, "Create connector");
    await expect(page.getByRole("alert")).toContainText("me:[hidden]@missing");
    for (const target of [url, `${url}/connectors`, connector, `${connector}/config`, `${connector}/edit`]) {
      expect(await (await page.goto(target))?.text()).not.toContain("s3cret");
    }

    await field("file").fill("out.txt");
    await press(page, "Save");
    await expect(page.getByRole("link", { name: "rejected" })).toBeVisible();
    expect(await (await request.get(`${connect}/connectors/export/config`)).json()).toMatchObject({ file: "out.txt", "api.token": "s3cret-token" });
    await expect.poll(() => vltava(["consume", "rejected", "--from-beginning", "--exit"])).toBe("one\n");
    for (const [action, state] of [["Restart", "Running"], ["Pause", "Paused"], ["Resume", "Running"], ["Stop", "Stopped"]]) {
      await press(page, action);
      await expect(page.getByRole("status")).toContainText(action.slice(0, -1));
      await expect(page.locator(".page-header")).toContainText(state);
    }
    await page.getByRole("link", { name: "rejected" }).click();
    await confirm(page, "Replay", "lines");
    await expect(page.getByRole("status")).toHaveText("Replayed 1 record to lines.");
    await page.goto(`${connector}/offsets`);
    await expect(page.getByRole("table")).toContainText("lines-0");
    await confirm(page, "Delete", "export");
    await expect(page.getByText("No connectors")).toBeVisible();
  } finally {
    worker.kill("SIGKILL");
    await exited;
  }
});
