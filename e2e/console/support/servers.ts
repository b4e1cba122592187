// Runs `vltava` and other servers on free loopback ports.

import { type ChildProcess, execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { type AddressInfo, createServer } from "node:net";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";

export const VLTAVA = process.env.VLTAVA ?? "vltava";
const TIMEOUT_MS = 90_000;

/** Runs a command against a cluster, and returns its output. */
export type Cli = (args: string[], input?: string) => string;

export function cli(...connection: string[]): Cli {
  return (args, input = "") =>
    execFileSync(VLTAVA, [...args, ...connection], { input, encoding: "utf8", stdio: "pipe", timeout: TIMEOUT_MS });
}

export async function freeAddress(): Promise<string> {
  const listener = createServer().listen(0, "127.0.0.1");
  await once(listener, "listening");
  const { port } = listener.address() as AddressInfo;
  await once(listener.close(), "close");
  return `127.0.0.1:${port}`;
}

export class Server {
  #child: ChildProcess;
  #closed: Promise<unknown>;
  #log = "";

  constructor(program: string, args: string[], cwd: string) {
    const env = { ...process.env, RUST_LOG: undefined, NO_COLOR: "1" };
    this.#child = spawn(program, args, { cwd, env, stdio: ["pipe", "ignore", "pipe"] });
    this.#child.stdin?.on("error", (error) => (this.#log += `${error}\n`));
    this.#child.stderr?.on("data", (text) => (this.#log += text));
    this.#closed = once(this.#child, "close");
  }

  get log() {
    return this.#log;
  }

  get pid() {
    return this.#child.pid;
  }

  /** Writes to standard input, unless earlier text is still unread. */
  offer(text: string) {
    if (!this.#child.stdin?.writableNeedDrain) this.#child.stdin?.write(text);
  }

  signal(signal: NodeJS.Signals) {
    this.#child.kill(signal);
  }

  /** Waits for a log message, and returns the pattern's first group. */
  async logged(pattern: RegExp): Promise<string> {
    for (const deadline = Date.now() + TIMEOUT_MS; Date.now() < deadline; await sleep(25)) {
      const match = pattern.exec(this.#log);
      if (match) return match[1];
      if (this.#child.stderr?.closed) break;
    }
    throw new Error(`${this.#child.spawnargs.join(" ")} did not log ${pattern}:\n${this.#log}`);
  }

  async stop() {
    this.#child.kill("SIGKILL");
    await this.#closed;
  }
}

/** Processes that share a temporary working directory and are stopped together. */
export class Servers {
  readonly dir = mkdtempSync(join(tmpdir(), "vltava-console-"));
  #started: Server[] = [];

  /** Writes a file in the working directory, and returns its path. */
  write(name: string, text: string): string {
    const path = join(this.dir, name);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, text);
    return path;
  }

  start(...args: string[]): Server {
    return this.run(VLTAVA, ...args);
  }

  run(program: string, ...args: string[]): Server {
    const server = new Server(program, args, this.dir);
    this.#started.push(server);
    return server;
  }

  /** Starts `vltava console`, and returns its URL. */
  console(kafka: string, ...args: string[]): Promise<string> {
    return this.start("console", "-b", kafka, "--listen", "127.0.0.1:0", ...args).logged(/console is at (\S+)\n/);
  }

  /** Starts `vltava up`. Its resources may not be ready yet. */
  async up(...args: string[]) {
    const registry = await freeAddress();
    const ports = ["kafka", "connect", "console", "query", "sql"].map((name) => `--${name}-port=0`);
    const data = `--data-dir=data-${this.#started.length}`;
    const server = this.start("up", data, ...ports, `--registry-port=${registry.split(":")[1]}`, ...args);
    const url = await server.logged(/^Console (\S+)\n/m);
    const [kafka, connect] = [await server.logged(/^Kafka (\S+)/m), await server.logged(/ Connect (http\S+)/)];
    return { server, url, kafka, connect, registry: `http://${registry}`, dir: this.dir, vltava: cli("-b", kafka) };
  }

  async stop() {
    await Promise.all(this.#started.map((server) => server.stop()));
    rmSync(this.dir, { recursive: true });
  }
}
